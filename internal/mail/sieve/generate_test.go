package sieve

import (
	"math/rand/v2"
	"regexp"
	"strings"
)

// grammar gives the alternatives for each <SYMBOL> in generated scripts and messages. Both use the
// same few words, so that many tests hold.
//
// It avoids three cases in which Dovecot 2.3 departs from the RFCs: string without a comparator
// respects case, date ignores an :index that comes before the zone, and the implicit keep survives an
// action that is given both with and without :copy.
var grammar = map[string][]string{
	"WORD":    {"ann", "Ann", "bob", "news", "a", "ab", "aab", "7", "007", "12"},
	"DOMAIN":  {"example.org", "Example.ORG", "news.example"},
	"ADDRESS": {"<WORD>@<DOMAIN>", "<WORD>+<WORD>@<DOMAIN>", "<WORD>+@<DOMAIN>"},
	"MAILBOX": {"<ADDRESS>", `"<WORD>, x" <<ADDRESS>>`, "<ADDRESS> (<WORD>)", "=?utf-8?q?=C3=BC?= <<ADDRESS>>"},
	"LIST":    {"<MAILBOX>", "<MAILBOX>,\n <MAILBOX>", "team: <MAILBOX>, <MAILBOX>;"},
	"TEXT": {"<WORD>", "<WORD> <WORD>", "[<WORD>] a*b", "<WORD>\n <WORD>", "=?iso-8859-1?q?<WORD>_=FC?=",
		"=?utf-8?b?YW5u?= =?utf-8?q?ab?=", "ü <WORD>", ""},
	"DATE":   {"Mon, 30 Nov 2026 23:30:07 -0500", "1 Jan 2027 00:12:00 +0100", "Sun, 7 Jun 2026 12:00:00 GMT"},
	"FIELDS": {"", "X-Tag: <TEXT>\n<FIELDS>", "Cc: <LIST>\n", "Received: by a; <DATE>\n<FIELDS>"},
	"PART": {"Content-Type: text/plain\n\n<WORD> <WORD>\n<WORD>\n",
		"Content-Type: text/plain; charset=iso-8859-1\nContent-Transfer-Encoding: quoted-printable\n\n=FC a=\nnn\n",
		"Content-Type: text/html\nContent-Transfer-Encoding: base64\n\nPGEgaHJlZj0iYm9iIj5uZXdzPC9hPg==\n"},
	"BODY":    {"<PART>", "Content-Type: multipart/mixed; boundary=x\n\n--x\n<PART>--x\n<PART>--x--\n"},
	"MESSAGE": {"<FIELDS>From: <MAILBOX>\nTo: <LIST>\nSubject: <TEXT>\nDate: <DATE>\n<FIELDS>MIME-Version: 1.0\n<BODY>"},

	"KEY":     {`"<WORD>"`, `"<DOMAIN>"`, `"<ADDRESS>"`, `["<WORD>", "<WORD>", "ü"]`, `""`},
	"PATTERN": {"*", "*<WORD>*", "<WORD>*", "*<WORD>", "*@*", "?*", "a?", "*a*b", "[*] *", `*\\**`, "*.*", "* *"},
	"REGEX": {"^<WORD>", "(a+)(b|n)", "([0-9]+)$", "^(.*)@(.*)$", "(a|ab)", "[[:space:]]([a-z]{2,})",
		`\\<([a-z]+)\\>`, `([an])\\>`, "^([a-z]{,3})"},
	"RELATION":   {`"gt"`, `"ge"`, `"lt"`, `"le"`, `"eq"`, `"ne"`},
	"COMPARATOR": {"", "", `:comparator "i;octet"`},
	"NUMERIC":    {`:comparator "i;ascii-numeric"`},
	"ADDRESSES":  {`"from"`, `"To"`, `["to", "cc"]`, `"cc"`},
	"NAMES":      {`"subject"`, `"x-tag"`, `["X-Tag", "Subject"]`, `"missing"`, "<ADDRESSES>"},
	"INDEX":      {"", "", ":index 1", ":index 2", ":index 1 :last"},
	"PIECE":      {"", ":all", ":localpart", ":domain", ":user", ":detail"},
	// The match type goes in place of the percent sign.
	"SUBJECT": {"header % <NAMES>", `header % <INDEX> "x-tag"`, "address % <PIECE> <ADDRESSES>",
		`envelope % <PIECE> ["from", "to"]`},
	"DATEPART": {"year", "month", "day", "date", "julian", "hour", "minute", "second", "time", "iso8601",
		"std11", "zone", "weekday"},
	"ZONE":      {":originalzone", `:zone "+0000"`, `:zone "-0930"`},
	"TRANSFORM": {"", ":raw", ":text", `:content "text"`, `:content ["text/html", "image"]`},
	"FLAGS":     {`"x"`, `"y \\Seen"`, `["X", "\\Flagged"]`},
	"TEST": {
		"<SUBJECT> %<COMPARATOR> :is% <KEY>", "<SUBJECT> %<COMPARATOR> :contains% <KEY>",
		`<SUBJECT> %<COMPARATOR> :matches% "<PATTERN>"`, `<SUBJECT> %<COMPARATOR> :regex% "<REGEX>"`,
		`<SUBJECT> %:comparator "i;octet" :value <RELATION>% "<WORD>"`,
		`<SUBJECT> %<NUMERIC> :value <RELATION>% "<WORD>"`, `header <NUMERIC> :count <RELATION> <NAMES> "1"`,
		`address <NUMERIC> :count <RELATION> <ADDRESSES> "2"`,
		`date <ZONE> :matches "date" "<DATEPART>" "*"`, `date <ZONE> <INDEX> :matches "received" "<DATEPART>" "*"`,
		`string :comparator "i;ascii-casemap" :matches ["<WORD>", "${v}"] "<PATTERN>"`,
		`body <TRANSFORM> :contains ["<WORD>", "ü"]`, "exists <NAMES>", "size :over 400", "hasflag <FLAGS>",
		`header :mime :anychild :subtype "content-type" "html"`,
		"not <TEST>", "allof(<TEST>, <TEST>)", "anyof(<TEST>, <TEST>)",
	},
	"MODIFIER": {"", ":lower", ":upper :lowerfirst", ":upperfirst", ":length", ":quotewildcard", ":encodeurl"},
	"CHANGE": {`set <MODIFIER> "v" "<WORD> *ü";`, `set "V" "${hex:41}<WORD>";`, "addflag <FLAGS>;", "setflag <FLAGS>;",
		"removeflag <FLAGS>;", `addheader "X-Tag" "<WORD>";`, `addheader :last "X-Tag" "<WORD>";`,
		`deleteheader :contains "x-tag" "<WORD>";`},
	"ACTION": {"keep;", "discard;", "stop;", `fileinto "<WORD>";`, `fileinto :copy "copy <WORD>";`,
		`redirect "bob@news.example";`, `redirect :copy "copy@news.example";`},
	"BRANCH": {"if <TEST> { <ACTION> }", "if <TEST> { <ACTION> } elsif <TEST> { <BRANCH> } else { <ACTION> }"},
}

var (
	symbol    = regexp.MustCompile(`<[A-Z]+>`)
	matchType = regexp.MustCompile(`%([^%]*)%([^%]*)%`)
)

// generate replaces the symbols in a text by random alternatives.
func generate(random *rand.Rand, text string) string {
	for symbol.MatchString(text) {
		text = symbol.ReplaceAllStringFunc(text, func(name string) string {
			alternatives := grammar[strings.Trim(name, "<>")]
			return alternatives[random.IntN(len(alternatives))]
		})
	}
	return matchType.ReplaceAllString(text, "$2$1")
}
