export { restoreGroupOf, restorePolicyOf } from "../volumes/restore-coverage.ts";
