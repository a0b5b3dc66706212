package sql

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"trivet/format/sheet"
)

// omitted is the answer that leaves a column out.
const omitted = "omit"

// The values of a column are taken as shown, or as stored. The latter is followed by the column's name.
const asShown, asStored = "shown", "stored:"

// byColumn returns the answers of the form ANSWER:NAME in the fields that begin with a prefix, by the column's name.
// They are needed before the file's columns are known.
func byColumn(form url.Values, prefix string) map[string]string {
	answers := map[string]string{}
	for key := range form {
		answer, escaped, isNamed := strings.Cut(form.Get(key), ":")
		if name, err := url.QueryUnescape(escaped); isNamed && err == nil && strings.HasPrefix(key, prefix) {
			answers[name] = answer
		}
	}
	return answers
}

// Shape identifies the names of the columns, to which the answers of a form belong.
func (r *review) Shape() string { return shapeOf(r.Layout) }

// TriedShape identifies the columns with which the import was tried.
func (r *review) TriedShape() string {
	if r.Trial == nil {
		return ""
	}
	return shapeOf(r.Final)
}

func shapeOf(l *sheet.Layout) string {
	sum := sha256.New()
	for _, c := range l.Columns {
		fmt.Fprintf(sum, "%q", c.Name)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// answer returns the form's answer to a question about a column, or "". If the layout has changed since the form
// was shown, a reading that was only proposed is no answer.
func (r *review) answer(question string, i int) string {
	answer := r.form.Get(fmt.Sprint(question, "-", i))
	if !r.confirmed && (!r.IsRepeated || answer == r.form.Get(fmt.Sprint("proposed-", i))) {
		return ""
	}
	return answer
}

// answeredOptions returns the options with the form's answers, and whether there are any.
func (r *review) answeredOptions() (o sheet.Options, changed bool) {
	o = r.options
	o.Columns = map[string]sheet.Reading{}
	o.Centuries = map[string]string{}

	for i, c := range r.Columns {
		switch reading := sheet.Reading(r.answer("column", i)); {
		case reading == omitted:
			o.Omit = append(o.Omit, c.Name)
		case reading != "" && (reading != c.Reading || asks(c, r.asked)):
			o.Columns[c.Name] = reading
		}
		if century := r.answer("century", i); century != "" {
			o.Centuries[c.Name] = century
		}
	}

	changed = len(o.Columns)+len(o.Omit)+len(o.Centuries) > 0
	for _, c := range r.Columns {
		if c.Reason == sheet.ByOthers && o.Columns[c.Name] == "" { // it must not follow a column that was changed
			o.Columns[c.Name] = c.Reading
		}
	}
	return o, changed
}

// asks reports whether the user must choose a column's reading. A page can ask without stopping anything, so it also
// does that where a command would take 1.250 as COPY does, or keep a telephone number as text.
func asks(c sheet.Column, questions sheet.Questions) bool {
	return c.Reason == sheet.Ambiguous || slices.ContainsFunc(questions, func(q sheet.Question) bool {
		return q.Column == c.Name && q.Kind != sheet.AskUnknown && q.Kind != sheet.AskCentury
	})
}

// IsOpen reports whether a question about a column has no answer.
func (r *review) IsOpen() bool {
	for i := range r.Columns {
		c := r.Column(i)
		if c.Chosen != omitted && (c.Chosen == "" || c.Twofold && c.Values == "" || c.NeedsCentury) {
			return true
		}
	}
	return false
}

// Existed returns the form's answer about the table's rows: add, replace or "".
func (r *review) Existed() string {
	answer := r.form.Get("existing")
	if r.form.Get("into") != r.Table || !slices.Contains([]string{"add", "replace"}, answer) {
		return ""
	}
	return answer
}

// Replaces reports whether the import deletes rows first.
func (r *review) Replaces() bool { return r.Existing > 0 && r.Existed() == "replace" }

// answered reports whether the form answers every question, for this table.
func (r *review) answered() bool {
	for i := range r.Columns {
		if r.answer("column", i) == "" {
			return false
		}
	}
	if r.Replaces() && r.form.Has("tried") && r.form.Get("tried") != shapeOf(r.Final) {
		return false // the review has not said which columns would be emptied
	}
	return !r.IsOpen() && (r.Existing == 0 || r.Existed() != "") && r.Open == nil
}
