// @ts-check
// Collation and segmentation.

import { native } from "../idl.js";
import { choice, unsupported } from "./data.js";
import { Service } from "./locale.js";

/** @type {Record<string, string>} */
const strengths = { base: "level1", accent: "level2", case: "level3", variant: "level3" };

/** Prefixes each number with its length, so that numbers sort by value. @param {string} text */
const byValue = (text) =>
  text.replace(/0*(\d+)/g, (_, digits) => `${digits.length}`.padStart(3, "0") + digits);
/** @param {string} text */
const swapCase = (text) =>
  text.replace(/(\p{Lu})|[^\P{Ll}ß]/gu, (letter, upper) =>
    upper ? letter.toLowerCase() : letter.toUpperCase(),
  );

export class Collator extends Service {
  /** @param {unknown} locales @param {Record<string, any>} options */
  constructor(locales, options = {}) {
    super(locales);
    const { language, caseFirst = language === "da" ? "upper" : "false" } = this._locale;
    const { numeric = this._locale.numeric } = options;
    const collation = this._keyword(options, "collation") ?? "default";
    this._options = {
      usage: choice(options, "usage", "sort search"),
      sensitivity: choice(options, "sensitivity", "variant base accent case"),
      ignorePunctuation: !!options.ignorePunctuation,
      collation,
      numeric: !!numeric,
      caseFirst: choice(options, "caseFirst", `${caseFirst} upper lower false`),
    };
    const { sensitivity } = this._options;
    const tag = `${/^n[ob]$/.test(language) ? "nn" : this._locale.id}-u${collation === "default" ? "" : `-co-${collation}`}-ks-`;
    /** @param {string} strength @param {string} a @param {string} b */
    const compare = (strength, a, b) =>
      native("intl", "compare", tag + strength, this.#prepare(`${a}`), this.#prepare(`${b}`));
    /** @param {string} text */
    const bare = (text) => `${text}`.normalize("NFD").replace(/\p{M}/gu, "");
    this.compare =
      sensitivity === "case"
        ? (/** @type {string} */ a, /** @type {string} */ b) =>
            compare(strengths.base, a, b) || compare(strengths.case, bare(a), bare(b))
        : compare.bind(null, strengths[sensitivity]);
  }

  /** Applies the options that Go's collator lacks or gets wrong. @param {string} text */
  #prepare(text) {
    const { numeric, ignorePunctuation, caseFirst } = this._options;
    if (numeric) text = byValue(text);
    if (ignorePunctuation) text = text.replace(/[\p{P}\s]/gu, "");
    return caseFirst === "upper" ? swapCase(text) : text;
  }
}

const unspaced = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}]/u;

/** Returns the segment at an index. It looks at a window, so that a long text takes linear time. @param {string} granularity @param {string} input @param {number} index */
function segmentAt(granularity, input, index) {
  for (let window = 256; ; window *= 4) {
    const { length } = native("intl", "segment", granularity, input.slice(index, index + window));
    if (length < window / 2) return input.slice(index, index + length);
  }
}

export class Segmenter extends Service {
  /** @param {unknown} locales @param {Record<string, any>} options */
  constructor(locales, options = {}) {
    super(locales);
    this._options = { granularity: choice(options, "granularity", "grapheme word sentence") };
  }
  /** @param {unknown} text */
  segment(text) {
    const [input, { granularity }] = [`${text}`, this._options];
    if (granularity === "word" && unspaced.test(input))
      unsupported("finding words in scripts without spaces");
    function* segments() {
      for (let index = 0; index < input.length;) {
        const segment = segmentAt(granularity, input, index);
        yield {
          segment,
          index,
          input,
          ...(granularity === "word" && { isWordLike: /[\p{L}\p{N}]/u.test(segment) }),
        };
        index += segment.length;
      }
    }
    return {
      [Symbol.iterator]: segments,
      containing: (at = 0) =>
        segments().find(({ segment, index }) => at >= index && at < index + segment.length),
    };
  }
}
