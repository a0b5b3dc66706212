// @ts-check
// Writes cldr.bin to standard output. The argument is a node_modules with CLDR's JSON packages.
// A regional locale stores only its differences from its parent.

const { process, Buffer } = Object(globalThis);
const [fs, zlib] = ["fs", "zlib"].map(process.getBuiltinModule);

const languages = `ar bg bn ca cs da de el en es et fa fi fil fr he hi hr hu id is it ja ko lt lv ms
  nb nl nn no pl pt ro ru sk sl sr sv sw th tr uk vi zh`.split(/\s+/);
const units =
  `acre bit byte celsius centimeter day degree fahrenheit fluid-ounce foot gallon gigabit
  gigabyte gram hectare hour inch kilobit kilobyte kilogram kilometer liter megabit megabyte meter
  microsecond mile mile-scandinavian milliliter millimeter millisecond minute month nanosecond ounce
  percent petabyte pound second stone terabit terabyte week yard year`.split(/\s+/);
const unused =
  /^(_type|quarters|displayName-alt.*|gender|\w+-count-\w+-case-\w+|.*-alt-(ascii|variant|alphaNextToNumber))$/;

/** @param {string} file */
const read = (file) =>
  JSON.parse(fs.readFileSync(`${process.argv[2]}/cldr-${file}.json`), (key, value) =>
    unused.test(key) ? undefined : value,
  );
/** @param {string} name */
const supplemental = (name) => read(`core/supplemental/${name}`).supplemental;
/** @param {Record<string, any>} object @param {any} pattern */
const pick = (object, pattern) =>
  Object.fromEntries(Object.entries(object).filter(([key]) => pattern.test(key)));

/** @param {Record<string, any>} all */
function unitPatterns(all) {
  const named = Object.entries(all).map(([key, value]) => [
    key.replace(/^\w+-/, ""),
    pick(value, /^(unit|perUnit|compoundUnit)Pattern/),
  ]);
  return Object.fromEntries(
    named.filter(
      ([name]) => name === "per" || `${name}`.split("-per-").every((unit) => units.includes(unit)),
    ),
  );
}

/** @param {string} locale @returns {Record<string, any>} */
function sections(locale) {
  /** @param {string} group @param {string} file */
  const main = (group, file) => read(`${group}-full/main/${locale}/${file}`).main[locale];
  /** @param {string} file */
  const names = (file) => main("localenames", file).localeDisplayNames;
  const [measures, { fields }] = [main("units", "units").units, main("dates", "dateFields").dates];
  const { numbers } = main("numbers", "numbers");
  return {
    dates: main("dates", "ca-gregorian").dates.calendars.gregorian,
    fields: pick(fields, /^(year|quarter|month|week|day|hour|minute|second)(-|$)/),
    zones: JSON.parse(
      JSON.stringify(main("dates", "timeZoneNames").dates.timeZoneNames, (key, value) =>
        key.startsWith("exemplarCity") ? undefined : value,
      ),
    ),
    numbers: pick(numbers, /^(default|minimum|symbols|decimal|percent|currency)/),
    currencies: main("numbers", "currencies").numbers.currencies,
    units: Object.fromEntries(
      ["long", "short", "narrow"].map((width) => [width, unitPatterns(measures[width])]),
    ),
    lists: main("misc", "listPatterns").listPatterns,
    names: {
      language: pick(names("languages").languages, /^(\w\w|fil)(-|$)/),
      region: names("territories").territories,
      script: pick(names("scripts").scripts, /^(Latn|Cyrl|Arab|Hans|Hant)/),
      ...names("localeDisplayNames").localeDisplayPattern,
    },
  };
}

/** Returns the JSON merge patch from base to value, or nothing if they are equal. @param {any} base @param {any} value @returns {any} */
function difference(base, value) {
  if (typeof base !== "object" || typeof value !== "object")
    return base === value ? undefined : (value ?? null);
  const changes = Object.keys({ ...base, ...value })
    .map((key) => [key, difference(base[key], value[key])])
    .filter(([, change]) => change !== undefined);
  return changes.length > 0 ? Object.fromEntries(changes) : undefined;
}

/** @param {string} file @param {string} type */
const rules = (file, type) =>
  Object.fromEntries(
    languages.map((language) => [
      language,
      Object.entries(supplemental(file)[`plurals-type-${type}`][language] ?? {}).map(
        ([key, rule]) => [key.split("-").pop(), rule.split("@")[0].trim()],
      ),
    ]),
  );

/** @type {string[]} */
const locales = read("core/availableLocales").availableLocales.full.filter(
  (/** @type {string} */ name) =>
    languages.includes(name.split("-")[0]) &&
    /^[a-z]+(-Hant|(?<=sr)-Latn)?(-[A-Z\d]+)?$/.test(name),
);
const { parentLocale } = supplemental("parentLocales").parentLocales;
const parents = Object.fromEntries(
  locales.map((name) => [
    name,
    locales.includes(parentLocale[name]) ? parentLocale[name] : name.replace(/-?\w+$/, ""),
  ]),
);
const zones = Object.values(read("bcp47/bcp47/timezone").keyword.u.tz)
  .filter((zone) => zone._alias && !zone._alias.includes("Unknown"))
  .map((zone) => zone._alias.split(" "));

/** @type {Record<string, unknown>} */
const documents = {
  parents,
  units,
  zones: Object.fromEntries(
    zones.flatMap((aliases) =>
      aliases.map((/** @type {string} */ alias) => [
        alias.toLowerCase(),
        aliases[0].replace(/^Etc\/(UTC|GMT)$/, "UTC"),
      ]),
    ),
  ),
  metazones: supplemental("metaZones").metaZones.metazoneInfo.timezone,
  hours: supplemental("timeData").timeData,
  weeks: pick(supplemental("weekData").weekData, /^(minDays|firstDay|weekend)/),
  periods: supplemental("dayPeriods").dayPeriodRuleSet,
  fractions: supplemental("currencyData").currencyData.fractions,
  digits: supplemental("numberingSystems").numberingSystems,
  cardinal: rules("plurals", "cardinal"),
  ordinal: rules("ordinals", "ordinal"),
};
const all = Object.fromEntries(locales.map((locale) => [locale, sections(locale)]));
for (const locale of locales) {
  for (const [section, patch] of Object.entries(
    difference(all[parents[locale]], all[locale]) ?? {},
  ))
    documents[`${locale}/${section}`] = patch;
}

const packed = Object.values(documents).map((document) =>
  zlib.deflateRawSync(JSON.stringify(document), { level: 9 }),
);
let end = 0;
const ranges = Object.keys(documents).map((name, i) => {
  end += packed[i].length;
  return [name, [end - packed[i].length, end]];
});
process.stdout.write(
  Buffer.concat([Buffer.from(`${JSON.stringify(Object.fromEntries(ranges))}\n`), ...packed]),
);
