/** Docker's label for the objects of a stack. */
export const stackLabel = "com.docker.stack.namespace";

/** Docker's label for the image name in the compose file, without the resolved digest. */
export const imageLabel = "com.docker.stack.image";
