package imap

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"trivet/auth"
)

// grammar has every command and option, a connection in each block. What stands in quotes is data;
// 'single' ones are no part of what is sent, and ⏎ is CRLF. A block begins logged in, but for the
// first, and with INBOX selected, in which are two messages.
const grammar = `
capability
noop
id ("name" "test")
authenticate plain 'AGFubkBleGFtcGxlLm9yZwB0cmlwb2Q='
unauthenticate
login "ann@example.org" "tripod"
logout

enable condstore qresync utf8=accept
namespace
getjmapaccess
xsetimported (0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a 1)
xgetimported (0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a 0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b)
create "a/b" (use (\archive))
create "a" (use (\sent \drafts \junk \trash))
create "c"
subscribe "c"
unsubscribe "c"
rename "c" "d"
list (subscribed recursivematch special-use remote) "" "*" return (subscribed children special-use status (messages) myrights metadata (maxsize 10) ("/shared/x"))
list "" "*" return (metadata (depth infinity) ("/shared/x") status (messages uidnext))
list "" "*" return (metadata "/shared/x")
lsub "" "*"
status inbox (messages uidnext uidvalidity unseen deleted size highestmodseq appendlimit recent deleted-storage mailboxid)
getquota "ann@example.org"
getquotaroot inbox
setquota "ann@example.org" (storage 5)
setacl inbox "bob@example.org" "lr"
getacl inbox
listrights inbox "bob@example.org"
myrights inbox
deleteacl inbox "bob@example.org"
setmetadata inbox ("/shared/comment" "x" "/shared/comment/deep" "y" "/private/comment" nil)
getmetadata inbox (depth 1) "/shared/comment"
getmetadata inbox (maxsize 100 depth infinity) ("/shared/comment")
getmetadata (depth 0) inbox "/shared/comment"
notify set status (selected (messagenew (uid flags) messageexpunge flagchange)) (subtree "a" (mailboxname subscriptionchange))
notify set (selected-delayed (messagenew messageexpunge)) (personal none) (inboxes none) (subscribed none) (subtree-one "a" none) (mailboxes inbox none)
notify none
select inbox (condstore)
select inbox (qresync (1 1))
examine inbox
append inbox (\seen \answered \flagged \deleted \draft $x) "17-jul-1996 02:44:25 -0700" utf8 (~{3+}⏎"x")
append inbox catenate (text {3+}⏎"x" url "/INBOX/;UID=1/;SECTION=TEXT")
genurlauth "imap://ann%40example.org@host/inbox/;uid=1;urlauth=authuser" internal
urlfetch "imap://ann%40example.org@host/inbox/;uid=1;urlauth=authuser:internal:01"
resetkey inbox internal
resetkey
delete "d"
delete "a/b"
idle⏎done
unselect

enable imap4rev2
search all
check

enable uidonly
uid fetch 1 (flags)

fetch 1 all
fetch 1 fast
fetch 1 full
fetch 1 (uid flags internaldate rfc822.size modseq savedate emailid threadid preview envelope bodystructure body)
fetch 1 (preview (lazy) body.peek[] body.peek[header] body.peek[text] body.peek[1.mime] body.peek[header.fields (from to)])
fetch 1 (body[header.fields.not (from)]<0.10> binary[1] binary.peek[1]<0.5> binary.size[1] rfc822 rfc822.header rfc822.text)
uid fetch 1:* (flags) (changedsince 1 partial 1:2)
store 1 (unchangedsince 0) +flags.silent (\seen)
store 1 flags (\answered)
store 1 flags.silent (\flagged)
store 1 +flags (\deleted)
store 1 -flags (\deleted)
store 1 -flags.silent \draft
uid store 1 +flags $x
search return (min max all count save) unseen
search return (partial 1:1) seen
uid search return (update context) charset utf-8 or answered not unanswered
cancelupdate "t9"
search deleted undeleted draft undraft flagged unflagged keyword $x unkeyword $y
search recent old new larger 1 smaller 1000
search before 1-feb-1994 on 1-feb-1994 since 1-feb-1994 sentbefore 1-feb-1994 senton 1-feb-1994 sentsince 1-feb-1994
search or subject "x" or from "x" or to "x" or cc "x" or bcc "x" or header subject "x" or body "x" or text "x" uid 1
search modseq "/flags/\\seen" priv 1 modseq "/flags/\\seen" shared 1 modseq "/flags/\\seen" all 1
search younger 10 older 10 savedbefore 1-feb-1994 savedon 1-feb-1994 savedsince 1-feb-1994 savedatesupported
search emailid "M1" threadid "T1"
search uidafter 1 uidbefore 2
sort (arrival date size subject from to cc displayfrom reverse displayto) us-ascii all
uid sort return (min) (arrival) utf-8 all
thread references utf-8 all
thread orderedsubject utf-8 all
uid thread references utf-8 all
esearch in (selected selected-delayed personal inboxes subscribed subtree "a" subtree-one "a" mailboxes inbox) return (count) all
copy 1 "Archive"
uid copy 1 "Archive"
move 1 "Archive"
uid move 2 "Archive"
append inbox {3+}⏎"x"
replace 1 inbox {3+}⏎"y"
uid replace 4 inbox {3+}⏎"z"
uid expunge 1:*
expunge
close

compress deflate
`

// elsewhere are commands that no line of text can show.
var elsewhere = []string{"STARTTLS"}

// TestKeywordsHaveNoCase sends everything in lower, upper and mixed case, each to a server of its
// own, which all have to give the same answers (RFC 9051 section 9, note 1).
func TestKeywordsHaveNoCase(t *testing.T) {
	var answers [3][]string
	for i, spell := range []func(int, rune) rune{lowerCase, upperCase, mixedCase} {
		answers[i] = answersTo(t, spell)
	}

	for i, lower := range answers[0] {
		if upper, mixed := answers[1][i], answers[2][i]; lower != upper || mixed != upper {
			t.Errorf("upper case: %s\nlower case: %s\nmixed case: %s", upper, lower, mixed)
		}
	}
}

func lowerCase(_ int, r rune) rune { return unicode.ToLower(r) }
func upperCase(_ int, r rune) rune { return unicode.ToUpper(r) }
func mixedCase(i int, r rune) rune {
	if i%2 == 0 {
		return unicode.ToUpper(r)
	}
	return unicode.ToLower(r)
}

// varying is what differs from one server to the next.
var varying = regexp.MustCompile(`[0-9A-F]{64,}|[0-9]+|"[^"]* [+-][0-9]{4}"|\(T[0-9A-Z]+\)`)

func answersTo(t *testing.T, spell func(int, rune) rune) (answers []string) {
	f := newFixture(t, func(c *Config) {
		c.Limits.Messages = 100
		c.JMAP = func(context.Context, auth.Identity) string { return "https://example.org/jmap" }
	})

	f.fill(2)
	for n, block := range strings.Split(strings.Trim(grammar, "\n"), "\n\n") {
		c := f.dial()
		if n > 0 {
			c.ok(`LOGIN "ann@example.org" tripod`)
			c.ok("SELECT INBOX")
		}

		for _, command := range strings.Split(block, "\n") {
			untagged, tagged := c.do(spelled(command, spell))
			if strings.HasPrefix(tagged, "BAD") {
				t.Errorf("%s: %s", spelled(command, spell), tagged)
			}
			answer := strings.ToUpper(strings.Join(append(untagged, tagged), "\n"))
			answers = append(answers, command+"\n"+varying.ReplaceAllString(answer, "#"))
		}
	}
	return answers
}

// spelled is a command in another case, but for what stands in quotes.
func spelled(command string, spell func(int, rune) rune) string {
	var b strings.Builder
	quote := rune(0)
	for i, r := range command {
		switch {
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case r == quote:
			quote = 0
		case quote == 0:
			r = spell(i, r)
		}

		if r != '\'' {
			b.WriteRune(r)
		}
	}

	return strings.ReplaceAll(b.String(), "⏎", "\r\n")
}

// TestGrammarIsWhole holds the tables of the commands against what the test above sends.
func TestGrammarIsWhole(t *testing.T) {
	between := func(r rune) bool { return strings.ContainsRune(" \n⏎()[]<>", r) }
	sent := " " + strings.Join(strings.FieldsFunc(strings.ToUpper(grammar), between), " ") + " "
	for table, file := range map[string]string{
		"verbs": "dispatch.go", "features": "enable.go",
		"searchKeys": "internal/search/keys.go", "sortKinds": "internal/search/sort.go",
		"fetchWords": "internal/fetch/request.go", "fetchMacros": "internal/fetch/request.go",
		"statusItems": "internal/folder/status.go", "specialUses": "internal/folder/create.go",
		"notifyEventNames": "internal/notify/notify.go",
	} {
		for _, word := range keysOf(t, file, table) {
			if !strings.Contains(sent, " "+word+" ") && !slices.Contains(elsewhere, word) {
				t.Errorf("%s has %s, which is not tried in other cases", table, word)
			}
		}
	}
}

// keysOf returns the keys of a map literal in a source file. The parts do not export their tables.
func keysOf(t *testing.T, file, variable string) (keys []string) {
	t.Helper()
	source, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}

	for node := range ast.Preorder(source) {
		if spec, ok := node.(*ast.ValueSpec); ok && spec.Names[0].Name == variable {
			for _, entry := range spec.Values[0].(*ast.CompositeLit).Elts {
				keys = append(keys, strings.Trim(types.ExprString(entry.(*ast.KeyValueExpr).Key), "\"`"))
			}
		}
	}

	if len(keys) == 0 {
		t.Fatalf("%s has no table %s", file, variable)
	}
	return keys
}
