// A program for Intl. The request lists locales. Node and Trivet must answer with the same lines.

const [summer, winter] = [new Date("2026-07-01T22:30:05.678Z"), new Date("2025-12-24T14:05:09Z")];
const [n, two] = ["numeric", "2-digit"];
const dates = [
  {},
  ...["full", "long", "medium", "short"].map((style) => ({ dateStyle: style, timeStyle: style })),
  { timeStyle: "short", hourCycle: "h23" },
  { timeStyle: "medium", hourCycle: "h12" },
  ...[n, "short", "long"].flatMap((month) => [
    { month },
    { month, day: n },
    { year: n, month },
    { year: n, month, day: n },
    { weekday: "long", year: n, month, day: n, hour: n, minute: two },
  ]),
  { year: n, month: two, day: two, hour: two, minute: two, second: two, hourCycle: "h23" },
  { year: two, month: "short", day: two },
  { weekday: "short" },
  { weekday: "short", month: "long", day: n },
  { weekday: "long", hour: n, minute: n },
  { hour: n },
  { hour: two, minute: two },
  { hour: n, minute: n, hourCycle: "h12" },
  { hour: n, dayPeriod: "long" },
  { minute: two, second: two, fractionalSecondDigits: 2 },
  { era: "short", year: n },
  { timeZoneName: "short" },
  { hour: n, minute: n, timeZoneName: "longOffset" },
];
const numbers = [
  {},
  { style: "percent", minimumFractionDigits: 1 },
  ...["USD", "EUR", "JPY", "CHF"].map((currency) => ({ style: "currency", currency })),
  ...[
    { currencyDisplay: "name" },
    { currencyDisplay: "narrowSymbol", currencySign: "accounting" },
    { notation: "compact", maximumFractionDigits: 0 },
  ].map((more) => ({ style: "currency", currency: "USD", ...more })),
  { notation: "compact" },
  { notation: "compact", compactDisplay: "long" },
  { notation: "engineering" },
  { maximumSignificantDigits: 3, signDisplay: "exceptZero" },
  {
    minimumIntegerDigits: 2,
    maximumFractionDigits: 0,
    roundingMode: "halfEven",
    useGrouping: false,
  },
  { minimumFractionDigits: 2, maximumFractionDigits: 2, roundingIncrement: 5 },
  { style: "unit", unit: "hour", unitDisplay: "long" },
  { style: "unit", unit: "megabyte-per-second" },
];
const values = [0, 1, 1.005, -2.5, 1234.5, 999999, -12345678n];
const words = "Zoe Ärger anna Anna arg öl Ost ñu nz ch d a10 a9 a0 é e f _x".split(" ");
const parts = (list) => list.map(({ type, value }) => `${type[0]}:${value}`).join("|");

function* localized(locale) {
  for (const fields of dates) {
    const options = { timeZone: "Europe/Berlin", ...fields };
    yield [
      fields,
      summer.toLocaleString(locale, options),
      parts(new Intl.DateTimeFormat(locale, options).formatToParts(winter)),
    ];
  }
  for (const options of [{ dateStyle: "long" }, { month: "short", day: n, hour: n, minute: n }]) {
    const format = new Intl.DateTimeFormat(locale, { timeZone: "UTC", ...options });
    yield [
      options,
      [0, 2, 48, 480].map((hours) => format.formatRange(winter, +winter + hours * 36e5)),
    ];
  }
  for (const options of numbers)
    yield [
      options,
      values.map((value) => value.toLocaleString(locale, options)),
      parts(Intl.NumberFormat(locale, options).formatToParts(-54321.5)),
    ];
  for (const options of [
    {},
    { numeric: true },
    { sensitivity: "base" },
    { sensitivity: "case", caseFirst: "upper" },
  ])
    yield [options, words.toSorted((a, b) => a.localeCompare(b, locale, options)).join()];
  for (const type of ["cardinal", "ordinal"])
    yield [0, 1, 2, 3, 5, 11, 22, 1e6].map((count) =>
      new Intl.PluralRules(locale, { type }).select(count),
    );
  for (const options of [{ numeric: "auto" }, { style: "short" }])
    yield [-2, -0, 1, 1.5, 5].map((count) =>
      new Intl.RelativeTimeFormat(locale, options).format(count, "days"),
    );
  yield [
    new Intl.ListFormat(locale).format(["a", "b", "c", "i"]),
    new Intl.DisplayNames(locale, { type: "language" }).of("fr-BE"),
    "Iiά".toLocaleUpperCase(locale),
  ];
}

function* general() {
  yield words.toSorted((a, b) => a.localeCompare(b)).map((word) => word.toLocaleUpperCase());
  for (const timeZone of [
    "utc",
    "America/New_York",
    "Europe/Dublin",
    "Asia/Kathmandu",
    "Australia/Lord_Howe",
  ]) {
    yield [summer, winter, new Date("2026-03-08T07:00Z"), new Date("2090-07-01")].map((date) =>
      date.toLocaleTimeString("en", { timeZone, timeZoneName: "long" }),
    );
  }
  yield Object.entries(
    new Intl.DateTimeFormat("de", {
      timeZone: "europe/berlin",
      minute: n,
      hour: n,
      month: "long",
    }).resolvedOptions(),
  ).sort();
  yield [
    `${new Intl.Locale("ZH-tw-u-kn", { hourCycle: "h23" }).maximize()}`,
    [NaN, -Infinity, -0, 1e21].toLocaleString("de"),
  ];
  for (const granularity of ["grapheme", "word", "sentence"])
    yield [...new Intl.Segmenter("en", { granularity }).segment("It's 🇩🇪. Go")];
  for (const [locale, options] of [
    ["en_US"],
    ["en", { timeZone: "Mars/Base" }],
    ["en", { day: "long" }],
    ["en", { day: n, dateStyle: "long" }],
  ]) {
    try {
      yield summer.toLocaleString(locale, options);
    } catch (error) {
      yield error.name;
    }
  }
}

export default {
  async fetch(request) {
    const locales = (await request.text()).split(" ");
    const results = [
      ...general(),
      ...locales.flatMap((locale) =>
        Array.from(localized(locale), (result) => [locale, ...result]),
      ),
    ];
    // Versions of V8 differ in the space before AM and PM.
    return new Response(
      results
        .map((result) => JSON.stringify(result))
        .join("\n")
        .replaceAll("\u202f", " "),
    );
  },
};
