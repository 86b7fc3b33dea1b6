/** Docker's label for the objects of a stack. */
export const stackLabel = "com.docker.stack.namespace";
