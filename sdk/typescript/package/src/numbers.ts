/** pravo's numbers are exact decimals of any size. These functions convert them without rounding, or not at all. */

const DECIMAL = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i;

/** The same string for all spellings of a decimal. */
export function canonicalDecimal(text: string): string | undefined {
  const [, sign, whole, fraction = "", exponent = "0"] = DECIMAL.exec(text) ?? [];
  if (whole === undefined) {
    return undefined;
  }
  const digits = (whole + fraction).replace(/^0+/, "");
  const significant = digits.replace(/0+$/, "");
  const shift = digits.length - significant.length - fraction.length;
  return significant === "" ? "0" : `${sign}${significant}e${BigInt(exponent) + BigInt(shift)}`;
}

/** Whether a number is finite, and not so large that it could be a rounded integer. */
export function isSafe(number: number): boolean {
  return Math.abs(number) <= Number.MAX_SAFE_INTEGER;
}

/** A decimal as a number that prints as the same decimal, or as a bigint if it is a large integer. Otherwise `undefined`. */
export function parseExact(text: string): number | bigint | undefined {
  const number = Number(text);
  if (isSafe(number)) {
    return canonicalDecimal(text) === canonicalDecimal(String(number)) ? number : undefined;
  }
  return /^-?\d+$/.test(text) ? BigInt(text) : undefined;
}

/** A safe number or a bigint as a decimal without an exponent. `String` uses an exponent for numbers below 0.000001. */
export function formatDecimal(number: number | bigint): string {
  const [, sign, whole, fraction = "", exponent = "0"] = DECIMAL.exec(String(number)) ?? [];
  return Number(exponent) < 0 ? `${sign}0.${"0".repeat(-Number(exponent) - 1)}${whole}${fraction}` : String(number);
}
