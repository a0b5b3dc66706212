package sheet

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Question is a reason why an import stops: it would store a wrong result, or may.
type Question struct {
	Kind    QuestionKind `json:"kind"`
	Column  string       `json:"column,omitempty"` // empty for a question about rows
	Problem string       `json:"problem"`          // in English
	Cells   []Cell       `json:"lines,omitempty"`  // the first that are concerned
	Count   int          `json:"count,omitempty"`  // of all such cells; 0 if only the first is known
	Answers []Answer     `json:"answers"`          // each settles it
}

// QuestionKind names what a [Question] is about. The console has a text sql.stop-KIND for it.
type QuestionKind string

// The kinds of questions.
const (
	AskList       QuestionKind = "list"
	AskNoHeader   QuestionKind = "no-header"
	AskHeader     QuestionKind = "header"
	AskInvalid    QuestionKind = "invalid"
	AskTotal      QuestionKind = "total"
	AskUnknown    QuestionKind = "unknown"
	AskReading    QuestionKind = "reading"
	AskCentury    QuestionKind = "century"
	AskText       QuestionKind = "text"
	AskTextColumn QuestionKind = "text-column"
	AskLoss       QuestionKind = "loss"
	AskJSON       QuestionKind = "json-string"
	AskUnits      QuestionKind = "units"
	AskShown      QuestionKind = "shown"
)

// Answer is an option of an import, which has the same name as a flag of the command and as a field of the form.
type Answer struct {
	Option string `json:"option"`
	Value  string `json:"value,omitempty"` // empty for a switch
}

// Flag returns the answer as the command takes it.
func (a Answer) Flag() string {
	switch _, err := strconv.Atoi(a.Value); {
	case a.Value == "":
		return "--" + a.Option
	case a.Value == "false":
		return "--" + a.Option + "=false"
	case err == nil:
		return "--" + a.Option + " " + a.Value
	}
	return fmt.Sprintf("--%s %q", a.Option, a.Value)
}

// Field returns the answer as a program's form has it.
func (a Answer) Field() string {
	return fmt.Sprintf("the field %q", a.Option+"="+cmp.Or(a.Value, "true"))
}

// Lines lists the first cells with their lines: 3 ("pending"), 7 ("open"), …
func (q Question) Lines() string {
	var all []string
	for _, c := range q.Cells {
		all = append(all, fmt.Sprintf("%d (%q)", c.Line, c.Text))
	}
	if q.Count > len(q.Cells) {
		all = append(all, fmt.Sprintf("… (+%d)", q.Count-len(q.Cells)))
	}
	return strings.Join(all, ", ")
}

func (q Question) explain(word func(Answer) string) string {
	text := q.Problem
	if q.Column != "" {
		text = "column " + q.Column + ": " + text
	}

	if len(q.Cells) == 1 {
		text += ": line " + q.Lines()
	} else if len(q.Cells) > 1 {
		text += ": lines " + q.Lines()
	}

	var answers []string
	for _, a := range q.Answers {
		answers = append(answers, word(a))
	}
	return text + "; give " + strings.Join(answers, " or ")
}

// Questions is the error of an import that has not begun.
type Questions []Question

func (all Questions) Error() string { return all.Explain(Answer.Flag) }

// Explain words each question on a line, with its answers as [Answer.Flag] or [Answer.Field] gives them.
func (all Questions) Explain(word func(Answer) string) string {
	var lines []string
	for _, q := range all {
		lines = append(lines, q.explain(word))
	}
	return strings.Join(lines, "\n")
}

// Has reports whether a question is of one of some kinds.
func (all Questions) Has(kinds ...QuestionKind) bool {
	return slices.ContainsFunc(all, func(q Question) bool { return slices.Contains(kinds, q.Kind) })
}

// Err returns the [Layout.Questions] as an error, or nil if the file can be imported.
func (l *Layout) Err() error {
	if all := l.Questions(); all != nil {
		return all
	}
	return nil
}

// Questions returns what must be answered before the file is imported. Those about its shape and its totals come
// first, and alone, since their answers change the columns.
func (l *Layout) Questions() (all Questions) {
	if q, isOpen := l.shapeQuestion(); isOpen {
		return Questions{q}
	}

	if l.Invalid() > 0 && !l.SkipInvalid {
		all = append(all, l.invalidQuestion())
	}
	if len(l.Suspects) > 0 {
		return append(all, Question{Kind: AskTotal, Problem: "a row may be the total of others, and so double their sums",
			Cells: l.Suspects[:min(len(l.Suspects), citedCells)], Count: len(l.Suspects),
			Answers: []Answer{{Option: "skip-totals"}, {Option: "keep-all-rows"}}})
	}

	for _, c := range l.Columns {
		for _, ask := range []func(Column) Question{l.askValues, l.askShown} {
			if q := ask(c); q.Kind != "" {
				q.Column = c.Name
				all = append(all, q)
			}
		}
	}
	return all
}

func (l *Layout) shapeQuestion() (q Question, isOpen bool) {
	switch {
	case l.isListOpen:
		q = Question{Kind: AskList, Problem: "the file is one object with more than one list, or with other values beside it; " +
			`its rows may be a list, or the whole object ("` + WholeObject + `")`}
		for _, list := range l.Lists {
			q.Answers = append(q.Answers, Answer{"list", list.Key})
		}
		q.Answers = append(q.Answers, Answer{"list", WholeObject})
	case l.dataHeader.Line != 0:
		q = Question{Kind: AskNoHeader, Problem: "the column names look like data", Cells: []Cell{l.dataHeader},
			Answers: []Answer{{Option: "no-header"}, {"header-line", strconv.Itoa(l.dataHeader.Line)}}}
	case l.SuspectHeader.Line != 0:
		q = Question{Kind: AskHeader, Problem: "the first row may have the real column names", Cells: []Cell{l.SuspectHeader},
			Answers: []Answer{{"header-line", strconv.Itoa(l.SuspectHeader.Line)}, {Option: "keep-all-rows"}}}
	}
	return q, q.Kind != ""
}

func (l *Layout) invalidQuestion() Question {
	q := Question{Kind: AskInvalid, Count: l.Invalid(), Answers: []Answer{{Option: "skip-invalid"}}}
	if l.ShortRows > 0 && !l.given.PadRows {
		q.Answers = append(q.Answers, Answer{Option: "pad-rows"})
	}

	var text strings.Builder
	for _, row := range l.Skipped {
		if row.Reason == InvalidRow {
			fmt.Fprintln(&text, row.Problem)
		}
	}
	q.Problem = fmt.Sprintf("%s%d of %d rows are invalid", &text, q.Count, l.Rows+len(l.Skipped))
	return q
}

// askValues returns the first question about how a column's cells are read and stored, or the zero Question.
func (l *Layout) askValues(c Column) Question {
	switch {
	case l.Appends() && c.target == newColumn && !IsRowid(c.Name):
		return Question{Kind: AskUnknown, Problem: "the table has no such column", Answers: []Answer{{"omit", c.Name}}}
	case c.Choices[0] != "":
		return c.askReading(c.Answers())
	case c.NeedsCentury:
		return Question{Kind: AskCentury, Problem: "a date with a two-digit year would lie years ahead", Cells: l.notedCells(c, centuryNote),
			Answers: []Answer{{"century", c.Name + "=" + past}, {"century", c.Name + "=2000"}}}
	case c.Reason == Chosen:
		return Question{}
	case c.lost.Line != 0:
		return c.askLoss()
	case c.inString.Line != 0:
		return Question{Kind: AskJSON, Problem: "a string has JSON, which the column would keep as a string " +
			"('trivet sql --json' writes jsonb so, unless the query casts it with ::json)", Cells: []Cell{c.inString}, Answers: c.readAs(Text)}
	case c.asText.Odd > 0 || c.asText.Count > 0 && c.open == nil:
		return c.askText()
	case c.open != nil:
		return c.askReading(c.open)
	}

	if cells := l.notedCells(c, unitsNote); cells != nil && c.Reading != Text {
		return Question{Kind: AskUnits, Problem: "a sum would mix units", Cells: cells, Answers: c.readAs(Text, DecimalPoint)}
	}
	return Question{}
}

func (c Column) readAs(readings ...Reading) (all []Answer) {
	for _, r := range readings {
		all = append(all, Answer{"column", c.Name + "=" + string(r)})
	}
	return all
}

func (c Column) askReading(readings []Reading) Question {
	return Question{Kind: AskReading, Problem: "a value can be read in several ways", Cells: []Cell{c.Cell}, Answers: c.readAs(readings...)}
}

func (c Column) askLoss() Question {
	wider := "text"
	if strings.EqualFold(c.declared, "date") {
		wider = "timestamp"
	}

	reading := c.Reading
	if reading == Text {
		reading = map[bool]Reading{true: YearFirst, false: DecimalPoint}[c.target == timeTarget]
	}
	return Question{Kind: AskLoss, Problem: "its type in the table would drop a part of a value",
		Cells: []Cell{c.lost}, Answers: append([]Answer{{"widen", c.Name + "=" + wider}}, c.readAs(reading)...)}
}

func (c Column) askText() Question {
	t := c.asText
	q := Question{Kind: AskText, Problem: "sums and sorting would be wrong, because a value is not written like the others",
		Cells: t.First, Count: t.Odd, Answers: append(c.readAs(Text), Answer{Option: "skip-invalid"})}

	switch {
	case c.target == textTarget, c.target == anyTarget:
		q.Kind, q.Problem = AskTextColumn, "sums and sorting would be wrong, because the table's column keeps numbers and dates as text"
		q.Cells, q.Count = []Cell{t.usual.first}, 0
		q.Answers = c.readAs(Text, t.usual.reading())
		if c.target == textTarget { // only an empty column can be widened
			q.Answers[1] = Answer{"widen", c.Name + "=" + map[bool]string{true: "date", false: "numeric"}[t.usual.reading().isOrder()]}
		}
	case t.Odd == 0:
		q.Problem = "sums and sorting would be wrong, because numbers or dates would be stored as text"
		q.Cells = []Cell{t.usual.first}
		q.Answers = c.readAs(t.usual.reading(), Text)
	case c.target.typed():
		q.Problem = "a value does not fit its type in the table, or is not written like the others"
		q.Answers[0] = Answer{"widen", c.Name + "=text"}
	}
	return q
}

// askShown asks about the cells of a workbook that earlier releases have stored otherwise than the sheet shows them:
// 19% as 0.19, and a merged number once. Other formats matter only beside the rows of an existing table.
func (l *Layout) askShown(c Column) Question {
	if l.given.AsShown || l.given.RawValues || slices.Contains(l.given.AsStored, c.Name) {
		return Question{}
	}

	for _, n := range l.Notes {
		if n.Column == c.Name && (n.Kind == mergedNumberNote || n.Kind == formatNote && (n.hasPercent || l.Appends())) {
			problem := fmt.Sprintf("the sheet shows %q where it stores %q", n.Shown, n.Stored)
			return Question{Kind: AskShown, Problem: problem, Cells: n.cells, Count: n.Count,
				Answers: []Answer{{Option: "as-shown"}, {"as-shown", "false"}}}
		}
	}
	return Question{}
}

// notedCells returns the cell that a note about a column cites, or nil.
func (l *Layout) notedCells(c Column, kind string) []Cell {
	for _, n := range l.Notes {
		if n.Column == c.Name && n.Kind == kind {
			return []Cell{{n.Line, n.Shown}}
		}
	}
	return nil
}

// IsRowid reports whether a name is one of those under which every table of SQLite has its row ID.
func IsRowid(name string) bool {
	return slices.Contains([]string{"rowid", "_rowid_", "oid"}, strings.ToLower(name))
}

// Switches names the options that are on by default.
var Switches = []string{"as-shown", "as-console", "all-types"}

// Choose takes one of the Switches, which a user has written out.
func (o *Options) Choose(option string, isOn bool) error {
	switch {
	case option == "as-shown":
		o.AsShown, o.RawValues = isOn, !isOn
	case !isOn:
		return fmt.Errorf("%s cannot be turned off, since a file has one reading", option)
	case option == "as-console":
		o.AsShown = !o.RawValues
	}
	return nil
}
