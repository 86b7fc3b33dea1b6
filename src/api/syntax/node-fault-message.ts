/** The status message by which a node says that it has rejected a task for a fault of its own, such as a full disk. */
export const nodeFaultMessage = "rejected for a fault of its node";
