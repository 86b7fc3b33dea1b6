export type PortProtocol = "tcp" | "udp" | "sctp";
