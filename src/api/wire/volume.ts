/** GET /volumes/{name} */
export interface VolumeJson {
  Name: string;
  Driver: string;
  Mountpoint: string;
  CreatedAt: string;
  Labels: Record<string, string> | null;
  Options: Record<string, string> | null;
  Scope: "local" | "global";
  UsageData?: { Size: number; RefCount: number };
}
