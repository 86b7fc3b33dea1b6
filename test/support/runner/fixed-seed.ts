import * as fc from "fast-check";
import { wholeNumber } from "../whole-number.ts";

// Mocha loads this before the tests. By default, fast-check would draw other cases in each run.
fc.configureGlobal({ seed: wholeNumber("SKEP_TEST_SEED", 1) });
