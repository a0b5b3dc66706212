package sieve

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/storage/message"
)

// requireAll has no line end, so that it does not shift the lines of a script.
var requireAll = `require ["` + strings.Join(extensions, `", "`) + `"]; `

const sample = `Received: from b by c; Tue, 1 Dec 2026 10:00:00 +0000
Received: from a by b; Mon, 30 Nov 2026 09:00:00 +0000
From: =?utf-8?q?M=C3=BCller=2C_J?= <Jo+news@Far.example>
To: ann@example.org, Team: bob@example.org, cat@example.org;
Subject: [dev] =?iso-8859-1?q?Gr=FC=DFe?= aus Köln
Date: Mon, 30 Nov 2026 23:30:00 -0500
Message-ID: <1@far.example>
X-Priority: 03 (normal)
Content-Type: multipart/mixed; boundary=b

--b
Content-Type: text/html; charset=iso-8859-1
Content-Transfer-Encoding: quoted-printable

<p>sch=F6nes <b>Wetter</b></p>
--b
Content-Type: application/pdf
Content-Disposition: attachment; filename*=utf-8''%C3%BC.pdf
Content-Transfer-Encoding: base64

c2VjcmV0
--b--
`

// library is an Account with some scripts and the mailbox Junk.
type library map[string]string

func (library) Seen(key string) (bool, error) { return key == Digest("duplicate", "", "old"), nil }

func (library) HasMailbox(m Mailbox) (bool, error) {
	return m == Mailbox{Name: "Junk"} || m == Mailbox{ID: "M1"} || m == Mailbox{Use: `\Junk`}, nil
}

func (l library) Script(name string) (*Script, error) {
	if l[name] == "" {
		return nil, nil
	}
	return Parse(requireAll + l[name])
}

var included = library{
	"sets":  `global "g"; set "g" "${g}G"; set "l" "L"; addflag "f"; return; discard;`,
	"stops": `stop;`,
	"loops": "\ninclude \"loops\";",
	"wide":  strings.Repeat(`include "sets";`, 100),
}

func inputFor(text string) Input {
	text = strings.ReplaceAll(text, "\n", "\r\n")
	m := must(message.Scan(strings.NewReader(text)))
	return Input{From: "jo@far.example", To: "ann+shop@example.org",
		Now: time.Date(2026, 12, 6, 12, 0, 0, 0, time.UTC),
		Message: &Message{Header: []byte(text[:m.HeaderSize]), Size: m.Size, Root: m.Root,
			Content: strings.NewReader(text)}}
}

// describe returns the actions of a script, or its error.
func describe(source string, in Input) string {
	s, err := Parse(requireAll + source)
	if err != nil {
		return err.Error()
	}
	o, err := s.Run("main", included, in)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(o.Actions)
}

var trueTests = []string{
	`header :contains "SUBJECT" "grüße AUS"`,
	`not header :contains "subject" "GRÜ"`,
	`header :comparator "i;unicode-casemap" :contains "subject" "GRÜ"`,
	`not header :comparator "i;octet" :contains "subject" "DEV"`,
	`header :comparator "i;ascii-numeric" :value "lt" "x-priority" "10"`,
	`header :comparator "i;ascii-numeric" :value "gt" "subject" "99999999999999999999999"`,
	`not header :contains ["missing", "in valid:"] ""`,
	`header :regex "subject" "^\\[[[:alpha:]]+] g"`,
	`allof(string :regex "Our sale begins" "\\<sale\\>", not string :regex "wholesale sales" "\\<sale\\>")`,
	`string :regex "no 17" "\\<(yes|no)\\> \\<[[:digit:]]+\\>$"`,
	`allof(string :regex "baa" "^ba{,3}$", not string :regex "baaaa" "^ba{,3}$", not string :regex "0" "[{,}]")`,
	`allof(ihave ["copy", "body"], not ihave ["copy", "fcc"])`,
	`header :index 1 :last :contains "received" "from a"`,
	`header :mime :subtype "content-type" "mixed"`,
	`header :mime :anychild :param "filename" "content-disposition" "ü.pdf"`,
	`allof(exists :mime :anychild "content-disposition", not exists ["to", "content-disposition"])`,
	`address :count "eq" ["from", "to"] "4"`,
	`allof(address :user "from" "jo", address :domain "from" "far.example")`,
	`allof(envelope :detail "to" "shop", not envelope :detail :matches "from" "*")`,
	`allof(body :contains "schönes wetter", not body :contains ["<b>", "secret"])`,
	`allof(body :content "text/html" :contains "<b>", body :content "application" "secret")`,
	`body :raw :contains "sch=F6nes"`,
	`allof(date "date" "date" "2026-12-01", date :originalzone "date" "julian" "61374")`,
	`date :index 2 :zone "+0130" "received" "time" "10:30:00"`,
	`currentdate "weekday" "0"`,
	`allof(size :over 100, size :under 1K)`,
	`string "${hex:41 42}${unicode:fc}${unset}${1x}" "abü${1x}"`,
	`allof(duplicate :uniqueid "old", not duplicate, not duplicate :handle "h" :uniqueid "old")`,
	`allof(environment "name" "Trivet", not environment :matches "unknown" "*")`,
	`allof(spamtest "0", not exists "x-spam-flag")`,
	`allof(mailboxexists "Junk", mailboxidexists "M1", specialuse_exists "\\Junk")`,
	`not mailboxexists ["Junk", "Other"]`,
	`allof(valid_notify_method "mailto:a@b.example", not valid_notify_method "xmpp:a@b.example")`,
	`notify_method_capability "mailto:a@b.example" "online" "maybe"`,
}

func TestTests(t *testing.T) {
	for _, test := range trueTests {
		if got := describe("if "+test+" { discard; }", inputFor(sample)); got != "[discard]" {
			t.Errorf("%s: %s", test, got)
		}
	}
}

var outcomes = [][2]string{
	{``, `[keep]`},
	{`redirect "Jo <jo@b.example>";`, `[redirect "jo@b.example"]`},
	{`fileinto :copy "a"; fileinto :copy "a"; addflag "x (y)";`, `[fileinto "a" keep with flags x]`},
	{`addflag "` + strings.Repeat("k", 255) + `";`, `[keep with flags ` + strings.Repeat("k", 255) + `]`},
	{"reject text: # why\n..no\n.\n;", `[reject ".no"]`},
	{`notify "mailto:a+b@c.example?cc=d@e.example";`, `[notify "a+b@c.example" notify "d@e.example" keep]`},
	{`if header :comparator "i;unicode-casemap" :matches "subject" "[*] GRÜ* *" { fileinto "${2}/${3}"; }`,
		`[fileinto "ße/aus Köln"]`},
	{`global "g"; include "sets"; include :once "sets"; include :optional "x"; fileinto "${g}${l}";`,
		`[fileinto "G" with flags f]`},
	{`include "stops"; discard;`, `[keep]`},
	{`deleteheader "subject"; addheader "Subject" "ü"; if header "subject" "ü" { discard; }`, `[discard]`},
	{`deleteheader "Received"; deleteheader "X-Spam-Status"; if exists "received" { discard; }`, `[discard]`},
	{`if allof(ihave "vnd.x", x_test) { x_log :y "z"; } else { discard; }`, `[discard]`},

	{"if ihave \"vnd.x\" {}\nx_log;", `script "main", line 2: unknown command`},
	{`error "no way";`, `line 1: no way`},
	{`include "loops";`, `script "loops", line 2: the script "loops" includes itself`},
	{`include "x";`, `does not exist`},
	{"keep;\nereject \"no\";", `line 2: reject cannot be combined with the keep in line 1`},
	{`vacation "a"; vacation "a";`, `too many vacation`},
	{"set \"a\" \"x\";\nredirect \"${a}\";", `script "main", line 2: "x" is not a valid mail address`},
	{strings.Repeat(`set "a" "${a}x"; redirect "${a}@b.example";`, MaxRedirects+1), `too many redirect`},
	{strings.Repeat(`set "a" "${a}x"; fileinto "${a}";`, maxActions+1), `too many actions`},
	{strings.Repeat(`set "a" "${a}${a}ü";`, 40) + `set :length "a" "${a}"; fileinto "${a}";`, `"8192"`},
}

func TestOutcomes(t *testing.T) {
	for _, test := range outcomes {
		if got := describe(test[0], inputFor(sample)); !strings.Contains(got, test[1]) {
			t.Errorf("%.100s: got %s, want %s", test[0], got, test[1])
		}
	}
}

func TestScriptsOfOtherServersRecogniseJunk(t *testing.T) {
	for _, test := range []string{`header "X-Spam-Flag" "yes"`, `allof(
		environment :matches "vnd.proton.spam-threshold" "*",
		spamtest :value "ge" :comparator "i;ascii-numeric" "${1}")`} {
		for spam, want := range map[Spam]string{{true, true, 0.1}: "[discard]", {true, false, 0.8}: "[keep]"} {
			in := inputFor(sample)
			in.Spam = spam
			if got := describe("if "+test+" { discard; }", in); got != want {
				t.Errorf("%s for %v: %s", test, spam, got)
			}
		}
	}
}

func TestIhaveEnablesExtensions(t *testing.T) {
	s := must(Parse(`require "ihave"; if ihave "fileinto" { fileinto "a"; } if ihave "variables" { set "a" "b"; }`))
	if got := fmt.Sprint(must(s.Run("main", included, inputFor(sample))).Actions); got != `[fileinto "a"]` {
		t.Error(got)
	}
}

func TestBudget(t *testing.T) {
	in := inputFor("Subject: " + strings.Repeat("a", 100_000) + "\n\n" + strings.Repeat("a", 2<<20))
	for _, source := range []string{
		strings.Repeat(`include "wide";`, 100),
		strings.Repeat(`if body :contains "b" {}`, 1000),
		`if body :regex "(a|b){1000}c" {}`,
		`if header :matches "subject" "*` + strings.Repeat("a?", 1000) + `b" {}`,
		strings.Repeat(`if address :index 1 "subject" "b" {}`, 1000),
	} {
		if got := describe(source, in); !strings.Contains(got, "too many steps") {
			t.Errorf("%.60s: %s", source, got)
		}
	}
}

func TestRunsShareABudget(t *testing.T) {
	in := inputFor("Subject: a\n\n" + strings.Repeat("a", 100_000))
	in.Spent = new(sharedSteps - maxSteps/3)
	costly := strings.Repeat(`if body :regex "^`+strings.Repeat("b", 40)+`" {}`, 10)
	for _, test := range [][2]string{{costly, "[keep]"}, {costly, "too many steps"}, {"discard;", "[discard]"}} {
		if got := describe(test[0], in); !strings.Contains(got, test[1]) {
			t.Errorf("got %s, want %s", got, test[1])
		}
	}
}

var invalidScripts = [][2]string{
	{"require [\"body\",\n\"vnd.cyrus.log\"];", `line 2: the extension "vnd.cyrus.log" is not supported`},
	{"/*\n*/ fileinto \"a\";", "line 2: fileinto needs `require \"fileinto\";`"},
	{`redirect :copy "a@b.example";`, `require "copy"`},
	{"keep\n\nstop;", `line 1: expected ";", found "stop"`},
	{"keep;\r\nrequire \"body\";", `line 2: require must come before`},
	{"if true {\nkeep;\n", `line 1: the block has no closing`},
	{"if true {} else {}\nelse {}", `line 2: else must follow`},
	{"\nredirect \"a;\n\n", `line 2: the string has no closing quote`},
	{"\n# Gr\xfc\xdfe", `line 2: this is not UTF-8`},
	{"# comment\rdiscard;\r", `not in CR`},
	{`if size :over 99999999999G {}`, `too large`},
	{`if header :is :contains "a" "b" {}`, `cannot be used together`},
	{`if header "a" {}`, `needs the values`},
	{`keep :create;`, `does not take the tag`},
	{`redirect ["a@b.example"];`, `needs a string`},
	{"if " + strings.Repeat("not ", 100) + "true {}", `nested at most`},
	{requireAll + `if header :regex "a" "(" {}`, `missing closing )`},
	{requireAll + strings.Repeat(`if header :regex "a" "a{1000}" {}`, 100), `too large`},
	{requireAll + `if header :regex "a" "` + strings.Repeat("[B-\U0001e900]", 20) + `" {}`, `too large`},
	{requireAll + `include :global "a";`, `no global scripts`},
	{requireAll + `addheader "Received" "x";`, `cannot change`},
	{requireAll + "\n" + `if header :regex "a" "\\<.*x" {}`, `line 2: in the regular expression`},
	{requireAll + `if header :regex "a" "a-?\\>" {}`, `either edge`},
	{requireAll + `if header :regex "a" "[[=a=]]" {}`, `list the characters`},
	{requireAll + `if header :regex "a" "don\\'t" {}`, `write ^ or $`},
	{`require "ihave"; if ihave "copy" { kep; }`, `unknown command`},
	{requireAll + `notify "tel:1";`, `mailto:`},
}

func TestErrorsNameTheirLine(t *testing.T) {
	for _, test := range invalidScripts {
		if _, err := Parse(test[0]); !strings.Contains(fmt.Sprint(err), test[1]) {
			t.Errorf("%.100q: got %v, want %s", test[0], err, test[1])
		}
	}
}

func FuzzScript(f *testing.F) {
	for _, test := range trueTests {
		f.Add("if "+test+" { stop; }", sample)
	}
	for _, test := range append(outcomes, invalidScripts...) {
		f.Add(test[0], "Subject: a\n\nb")
	}
	f.Fuzz(func(t *testing.T, source, text string) {
		s, err := Parse(requireAll + source)
		if err == nil {
			var o Outcome
			if o, err = s.Run("main", library{}, inputFor(text)); err == nil && len(o.Actions) > 0 {
				return
			}
		}
		if e, ok := errors.AsType[*Error](err); !ok || e.Line < 1 || e.Line > 1+strings.Count(source, "\n") {
			t.Errorf("got the error %#v", err)
		}
	})
}
