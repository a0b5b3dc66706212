// Package intl provides the data and the algorithms behind js/intl: locale data, time zones,
// language tags, collation and segmentation. Nothing is unpacked before its first use.
//
// cldr.bin is derived from the Unicode Common Locale Data Repository; see LICENSE-CLDR.
// "make cldr" writes it with generate.mjs, which lists the languages.
//
// The only Trivet package that it imports is app/child/native.
package intl
