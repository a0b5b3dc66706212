// @ts-check
import { deepEqual } from "./util/equal.js";
import { inspect } from "./util/inspect.js";

class AssertionError extends Error {
  name = "AssertionError";
  code = "ERR_ASSERTION";

  /** @param {Record<string, any>} options */
  constructor(options) {
    const { message, actual, expected, operator } = options;
    super(message ?? `${operator} failed for ${inspect(actual)} and ${inspect(expected)}`);
    Object.assign(this, { actual, expected, operator });
  }
}

/** @param {unknown} holds @param {Record<string, any>} details */
function check(holds, details) {
  if (!holds)
    throw details.message instanceof Error ? details.message : new AssertionError(details);
}

/** @param {unknown} actual @param {string} [message] */
const ok = (actual, message) => check(actual, { actual, expected: true, operator: "==", message });

/** Reports whether an error is as a class, a pattern, a predicate or an object describes it. @param {any} error @param {any} expected */
function matches(error, expected) {
  if (expected instanceof RegExp) return expected.test(error);
  if (expected === Error || expected?.prototype instanceof Error) return error instanceof expected;
  if (typeof expected === "function") return expected(error) === true;
  return (
    typeof expected !== "object" ||
    Object.entries(expected).every(([key, value]) =>
      value instanceof RegExp ? value.test(error[key]) : deepEqual(error[key], value, true),
    )
  );
}

/** @type {any} */
const assert = Object.assign(ok, {
  ok,
  AssertionError,
  fail: (message = "Failed") => ok(false, message),
  /** @param {any} error */
  ifError: (error) => ok(error === null || error === undefined, error),
  /** @param {Function} run */
  doesNotThrow: (run) => void run(),
  /** @param {Function} run @param {unknown} expected @param {string} [message] */
  throws(run, expected, message) {
    try {
      run();
    } catch (actual) {
      return check(matches(actual, expected), { actual, expected, operator: "throws", message });
    }
    ok(false, message ?? "Missing expected exception.");
  },
  /** @param {any} run @param {any[]} expected */
  async rejects(run, ...expected) {
    const [outcome] = await Promise.allSettled([typeof run === "function" ? run() : run]);
    assert.throws(
      () => {
        if (outcome.status === "rejected") throw outcome.reason;
      },
      ...expected,
    );
  },
});

/** @type {[string, string, (a: any, b: any) => boolean][]} */
const comparisons = [
  ["equal", "notEqual", (a, b) => (Object(a) === a ? a === b : deepEqual(a, b, false))],
  ["strictEqual", "notStrictEqual", Object.is],
  ["deepEqual", "notDeepEqual", (a, b) => deepEqual(a, b, false)],
  ["deepStrictEqual", "notDeepStrictEqual", (a, b) => deepEqual(a, b, true)],
  ["match", "doesNotMatch", (text, pattern) => pattern.test(text)],
];
for (const [name, opposite, holds] of comparisons) {
  for (const operator of [name, opposite]) {
    /** @param {unknown} actual @param {unknown} expected @param {string} message */
    assert[operator] = (actual, expected, message) =>
      check(holds(actual, expected) === (operator === name), {
        actual,
        expected,
        operator,
        message,
      });
  }
}
assert.strict = Object.assign(ok.bind(null), assert, {
  equal: assert.strictEqual,
  notEqual: assert.notStrictEqual,
  deepEqual: assert.deepStrictEqual,
  notDeepEqual: assert.notDeepStrictEqual,
});

export default assert;
