package web

import (
	"regexp"
	"slices"
	"strings"

	"trivet/storage"
)

// The layers below word their errors and notes for the command line. This file rewords them for somebody
// who has only a browser.

const adviceVerbs = `add|ask|change|check|choose|correct|create|delete|enable|free|give|make|move|name|raise|remove|` +
	`rename|restore|save|set|specify|try|use|wait|write`

var (
	// shellWord matches the beginning of a command or a flag.
	shellWord = regexp.MustCompile(`(?:^|['“„«\x{2066}]\p{Zs}?|: )+trivet [a-z]|(?:^|[\s('\x{2066}])--[a-z]`)
	// quotedValue matches a user's own text, which may look like a flag.
	quotedValue = regexp.MustCompile(`"(?:\\.|[^"\\])*"`)
	clauseStart = regexp.MustCompile(`\p{Zs}?[;؛] |\. |\n`)
	// shellTail matches the words that lead from a statement to a command, as in "wait, or use".
	shellTail = regexp.MustCompile(`(?:, (?:or|and|see|as after)\b[^:]*|: (?:give|run|see))\s*$`)
	// looseEnd matches what says nothing, or something else, once its command is gone: "if it is damaged" from
	// "if it is damaged, see 'trivet …'", or ", but was not started" from ", but was not started with 'trivet …'".
	looseEnd = regexp.MustCompile(`^if [^,]*$|,(?: but [^,]*| for example)?$`)
	// flagLabel matches the flag in "--email: invalid address".
	flagLabel = regexp.MustCompile(`^--[a-z-]+: `)
	// raftOp matches the operation in "raft: ready: no leader is known".
	raftOp = regexp.MustCompile(`\braft: [a-z ]+: `)

	advice = regexp.MustCompile(`^(?:` + adviceVerbs + `) `)
	// commonStart matches a first word that is no name, and so can be capitalised.
	commonStart = regexp.MustCompile(`^(?:an?|another|at|each|invalid|its?|no|nothing|only|that|the|there|this|your?|` + adviceVerbs + `) `)
	// statement matches an operation's name that tells what has happened, such as "no account was changed".
	statement = regexp.MustCompile(`^(?:the|no|nothing) `)
	// subjectOfOp matches the last address, path or quoted name in an operation's name.
	subjectOfOp = regexp.MustCompile(`^(?:address|domain) (.+)|.*("[^"]+")|.*(?:^| )(\S*[@./]\S+)`)
)

// Plain returns the text of a lower layer without the clauses that name commands or flags.
// "it is full; raise the quota with 'trivet database quota'; see --help" becomes "it is full; raise the quota".
func (*Visit) Plain(text string) string { return withoutShell(text) }

// NamesShell reports whether a text has a command or a flag.
func NamesShell(text string) bool { return withoutShell(text) != text }

func withoutShell(text string) string {
	masked := quotedValue.ReplaceAllStringFunc(text, func(value string) string { return strings.Repeat(`"`, len(value)) })
	if !shellWord.MatchString(masked) {
		return text
	}

	var kept strings.Builder
	start, separator := 0, ""
	for _, next := range append(clauseStart.FindAllStringIndex(masked, -1), []int{len(text), len(text)}) {
		clause := plainClause(text[start:next[0]], masked[start:next[0]])
		if clause != "" && kept.Len() > 0 {
			kept.WriteString(separator)
		}

		kept.WriteString(clause)
		start, separator = next[1], text[next[0]:next[1]]
	}
	return kept.String()
}

// plainClause returns what a clause says without its command, which is often nothing. masked is the clause
// without its quoted values.
func plainClause(clause, masked string) string {
	label := len(flagLabel.FindString(clause))
	clause, masked = clause[label:], masked[label:]

	at := shellWord.FindStringIndex(masked)
	if at == nil {
		return clause
	}
	if step, found := strings.CutSuffix(strings.TrimRight(clause[:at[0]], " "), " with"); found {
		return looseEnd.ReplaceAllString(step, "")
	}
	if tail := shellTail.FindStringIndex(masked[:at[0]]); tail != nil {
		return looseEnd.ReplaceAllString(clause[:tail[0]], "")
	}
	return ""
}

// PlainError returns an error as an English sentence that names no operation, command or flag.
func PlainError(err error) string {
	text := withoutShell(raftOp.ReplaceAllString(reword(err), ""))
	switch {
	case text == "":
		return translate(english, keyOfKind(storage.KindOf(err)))
	case commonStart.MatchString(text):
		return capitalized(text)
	}
	return text
}

// reword returns the text of err, with that of each storage error in it replaced.
func reword(err error) string {
	var wrapped []error
	switch e := err.(type) {
	case *storage.Error:
		if cause, complete := phraseOf(e); complete && slices.Contains(rawCauses, cause.Key) {
			return cause.String()
		}
		return withSubject(e.Op, reasonOf(e))
	case interface{ Unwrap() []error }:
		wrapped = e.Unwrap()
	case interface{ Unwrap() error }:
		wrapped = []error{e.Unwrap()}
	}

	text := err.Error()
	for _, inner := range wrapped {
		if inner != nil {
			text = strings.Replace(text, inner.Error(), reword(inner), 1)
		}
	}
	return text
}

// reasonOf returns an error's cause and hint. Its kind stands for the cause unless the hint tells more.
func reasonOf(e *storage.Error) string {
	cause, hint := "", withoutShell(e.Hint)
	if e.Err != nil {
		cause = withoutShell(reword(e.Err))
	}

	kind := translate(english, keyOfKind(e.Kind))
	switch {
	case hint == "" && cause == "":
		return kind
	case hint == "":
		return cause
	case cause != "":
		return cause + "; " + hint
	case slices.Contains([]storage.Kind{storage.KindUnknown, storage.KindNoQuorum, storage.KindDiskFull}, e.Kind),
		e.Kind != storage.KindInvalid && advice.MatchString(hint):
		return kind + " " + capitalized(hint)
	}
	return hint
}

// withSubject puts what an operation concerns before a reason that does not name it.
func withSubject(op, reason string) string {
	if statement.MatchString(op) {
		return op + ": " + reason
	}

	if sought, isSearch := strings.CutPrefix(op, "find "); isSearch && strings.HasPrefix(reason, translate(english, "wrong.missing")) {
		return sought + ": " + reason
	}

	if found := subjectOfOp.FindStringSubmatch(op); found != nil {
		if subject := strings.Join(found[1:], ""); !strings.Contains(reason, subject) {
			return subject + ": " + reason
		}
	}
	return reason
}
