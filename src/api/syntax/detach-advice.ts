/** Follows the message about an attached one-off command that has lost its connection. */
export const detachAdvice = '; for a command that must survive this, use "skep service run -d"';
