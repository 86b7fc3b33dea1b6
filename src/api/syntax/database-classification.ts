/** The result of `classifyDatabase`. The protobuf message of the same name stores it, and describes its fields. */
export interface DatabaseClassification {
  readonly isDatabase: boolean;
  readonly engine: string;
  readonly directory: string;
  readonly isDirectoryExplicit: boolean;
  readonly dataMounts: string[];
  readonly isExclusive: boolean;
  readonly hasStandardFiles: boolean;
  readonly usesAnonymousVolume: boolean;
}
