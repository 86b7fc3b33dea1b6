/** What to do instead of a mount of type `image`, which Docker's API has since version 1.48. */
export const imageMountAdvice =
  'copy the files into the image that runs, with "COPY --from=IMAGE" in its Dockerfile';

export const imageMountRefusal = `mounts of type image are not supported; ${imageMountAdvice}`;
