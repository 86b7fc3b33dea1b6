/** The most digits that JavaScript writes. Go would add more. */
const digitsMax = 100;

/** Writes a number of at least 0 as Go's verb e, f or g does. Without a precision, g uses the fewest exact digits. */
export function floatText(value: number, verb: string, wanted: number | undefined): string {
  const precision = Math.min(wanted ?? 6, digitsMax);
  if (verb === "f") return rounded((digits) => fixed(value, digits), precision);
  if (verb === "e") {
    return withLongExponent(rounded((digits) => value.toExponential(digits), precision));
  }
  const digits = Math.max(precision, 1);
  const near = wanted === undefined ? value : Number(floatText(value, "e", digits - 1));
  const exponent = Number(near.toExponential().split("e")[1]);
  return exponent < -4 || exponent >= digits
    ? withLongExponent(near.toExponential())
    : String(near);
}

// JavaScript rounds an exact half up, and Go to the even digit.
function rounded(write: (digits: number) => string, precision: number): string {
  const half = new RegExp(`^(\\d+\\.\\d{${precision}})50*(e.*)?$`);
  const [, kept = "", exponent = ""] = half.exec(write(digitsMax)) ?? [];
  return /[02468]\.?$/.test(kept) ? kept.replace(/\.$/, "") + exponent : write(precision);
}

// From 1e21 on, toFixed writes an exponent.
function fixed(value: number, digits: number): string {
  return value < 1e21 ? value.toFixed(digits) : BigInt(value) + (0).toFixed(digits).slice(1);
}

function withLongExponent(text: string): string {
  return text.replace(/(?<=e[+-])\d$/, "0$&");
}
