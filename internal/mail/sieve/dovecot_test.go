package sieve

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
)

var dovecotRounds = flag.Int("rounds", 60, "scripts to compare with Dovecot's sieve-test")

const comparedExtensions = `require ["body", "comparator-i;ascii-numeric", "copy", "date", "editheader",
	"encoded-character", "enotify", "envelope", "fileinto", "imap4flags", "index", "mime", "regex",
	"relational", "subaddress", "vacation", "variables"];
`

// probe appends the result of a test and the variables to a log, which vacation then shows.
const probe = `<CHANGE> if <TEST> { set "log" "${log}yes,${1},${2},${v}~"; } else { set "log" "${log}no~"; }`

func TestAgreesWithDovecot(t *testing.T) {
	run := sieveTest(t)
	for _, seed := range seeds.List(*dovecotRounds) {
		random := rand.New(rand.NewPCG(seed, 1))
		text, probes := generate(random, "<MESSAGE>"), generate(random, strings.Repeat(probe+"\n", 40))
		actions := generate(random, `vacation "${log}"; <BRANCH> <BRANCH> <BRANCH>`)
		if seed%2 == 0 { // after an edit, Dovecot's raw body is wrong
			probes, actions = strings.ReplaceAll(probes, ":raw", ""), strings.ReplaceAll(actions, ":raw", "")
		} else {
			probes = regexp.MustCompile(`(add|delete)header[^;]*;`).ReplaceAllString(probes, "")
		}
		source, in := comparedExtensions+probes+actions, inputFor(text)
		in.From, in.To = generate(random, "<ADDRESS>"), generate(random, "<ADDRESS>")
		got := summary(must(must(Parse(source)).Run("main", library{}, in)))
		want := dovecotSummary(run(source, text, in))
		for i, step := range strings.Split(probes+actions, "\n") {
			if got[i] != want[i] {
				t.Errorf("seed %d: %s\ngot %q, Dovecot %q\nfrom %s to %s\n%s",
					seed, step, got[i], want[i], in.From, in.To, text)
				break
			}
		}
	}
}

// summary returns the result of each probe, and then the deliveries.
func summary(o Outcome) []string {
	var deliveries []string
	for _, a := range o.Actions[1:] {
		if a.Verb != Discard {
			deliveries = append(deliveries, delivery(cmp.Or(a.Target, "INBOX"), strings.Join(a.Flags, " ")))
		}
	}
	slices.Sort(deliveries)
	return strings.Split(o.Actions[0].Text+fmt.Sprint(deliveries), "~")
}

func delivery(target, flags string) string {
	return fmt.Sprint(target, slices.Sorted(strings.FieldsSeq(strings.ToLower(flags))))
}

var (
	dovecotLog      = regexp.MustCompile(`(?s)START MESSAGE\n(.*)\nEND MESSAGE`)
	dovecotDelivery = regexp.MustCompile(`(?:in folder: |message to: <)([^>\n]*)>?\n` +
		`(?: +\+ preserve.*\n| +\+ add IMAP flags:(.*)\n)*`)
)

func dovecotSummary(output string) []string {
	var deliveries []string
	for _, found := range dovecotDelivery.FindAllStringSubmatch(output, -1) {
		deliveries = append(deliveries, delivery(found[1], found[2]))
	}
	slices.Sort(deliveries)
	return strings.Split(dovecotLog.FindStringSubmatch(output)[1]+fmt.Sprint(deliveries), "~")
}

// sieveTest returns a function that runs sieve-test, which only prints what it would do.
func sieveTest(t *testing.T) func(source, text string, in Input) string {
	program, dir := need.Program(t, "sieve-test"), t.TempDir()
	// The program gives up root before it reads the files.
	if err := cmp.Or(os.Chmod(dir, 0o755), os.Chmod(filepath.Dir(dir), 0o755)); err != nil {
		t.Fatal(err)
	}
	write := func(name, content string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	const nobody = 65534
	config := write("conf", fmt.Sprintf("mail_uid = %d\nmail_gid = %d\nmail_location = maildir:%s\nssl = no\n"+
		"plugin {\nsieve_extensions = +editheader\nsieve_variables_max_variable_size = 16k\n}\n",
		cmp.Or(os.Getuid(), nobody), cmp.Or(os.Getgid(), nobody), dir))
	return func(source, text string, in Input) string {
		output, err := need.Command(t, program, "-C", "-c", config, "-f", in.From, "-r", in.To, "-a", in.To,
			write("script.sieve", source), write("message", strings.ReplaceAll(text, "\n", "\r\n"))).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, output)
		}
		return validUTF8(string(output))
	}
}
