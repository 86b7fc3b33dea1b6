import { serveCalls } from "../../base/async/call-thread.ts";
import { FileJobs } from "./file-jobs.ts";

// The program of the threads that work on the files of builds. Only its types may be imported.

const jobs = new FileJobs();
const methods = {
  digest: jobs.digest.bind(jobs),
  copy: jobs.copy.bind(jobs),
  makeFolder: jobs.makeFolder.bind(jobs),
};

export type FileThreadMethods = typeof methods;

serveCalls(methods);
