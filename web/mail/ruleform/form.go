package ruleform

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"trivet/rule"
	"trivet/web/mail/label"
	"trivet/web/mail/query"
)

// Form holds a rule as the user entered it. It need not be valid.
type Form struct {
	Name     string
	Disabled bool
	Groups   []Group // the first is the root; the others are nested in it
	Mailbox  int64
	Trash    bool
	Flag     bool
	Seen     bool
	Label    string // its name
	Forward  string
	Continue bool // later rules run too
}

// Group is a list of conditions of which all, or any, must hold.
type Group struct {
	Any  bool
	Rows []Row
}

// Row is one condition.
type Row struct {
	Field    string // one of [Form.Fields]
	Header   string // header name, if Field is "header"
	Operator string // one of [Form.Operators]
	Value    string
}

// Fields returns the fields that a row can test.
func (Form) Fields() []string {
	return []string{"from", "to", "subject", "list", "header", "over", "under"}
}

// Operators returns the text comparisons that a row can use.
func (Form) Operators() []string {
	return []string{"contains", "not-contains", "is", "not-is", "exists", "not-exists"}
}

var headers = map[string][]string{
	"from": {"from"}, "to": {"to", "cc"}, "subject": {"subject"}, "list": {"list-id"},
}

// Problem names the kind of error in a form, and the offending text.
type Problem struct{ Kind, Text string }

// Read parses a submitted form. The fields from, to and subject are shorthand for rows with the
// operator "contains".
func Read(values url.Values) Form {
	at := func(name string, i int) string {
		if i >= len(values[name]) {
			return ""
		}
		return strings.Join(strings.Fields(values[name][i]), " ")
	}
	f := Form{
		Name: at("name", 0), Label: at("label", 0), Forward: at("forward", 0),
		Trash: at("where", 0) == "discard", Flag: at("flag", 0) != "", Seen: at("seen", 0) != "",
		Continue: at("continue", 0) != "", Disabled: at("disabled", 0) != "",
	}
	f.Mailbox, _ = strconv.ParseInt(at("where", 0), 10, 64) // 0 if it is not a number
	for i := range min(max(1, len(values["match"])), rule.MaxConditions) {
		f.Groups = append(f.Groups, Group{Any: at("match", i) == "any"})
	}
	for _, field := range []string{"from", "to", "subject"} {
		if value := at(field, 0); value != "" {
			f.add(0, Row{Field: field, Operator: "contains", Value: value})
		}
	}
	for i := range min(len(values["field"]), rule.MaxConditions) {
		group, _ := strconv.Atoi(at("group", i))
		f.add(group, Row{at("field", i), at("header", i), at("operator", i), at("value", i)})
	}
	return f
}

func (f *Form) add(group int, r Row) {
	if group < 0 || group >= len(f.Groups) {
		group, f.Groups = len(f.Groups), append(f.Groups, Group{Any: !f.Groups[0].Any})
	}
	f.Groups[group].Rows = append(f.Groups[group].Rows, r)
}

// AddRow adds an empty row to a group, or to a new one if there is no such group.
func (f *Form) AddRow(group int) { f.add(group, Row{Field: "from", Operator: "contains"}) }

// RemoveRow removes a row. Removing the last row of a nested group removes the group.
func (f *Form) RemoveRow(group, row int) {
	if group < 0 || group >= len(f.Groups) || row < 0 || row >= len(f.Groups[group].Rows) {
		return
	}
	g := &f.Groups[group]
	if g.Rows = slices.Delete(g.Rows, row, row+1); len(g.Rows) == 0 && group > 0 {
		f.Groups = slices.Delete(f.Groups, group, group+1)
	}
}

// Of returns the form for a rule.
func Of(r rule.Rule) Form {
	f := Form{
		Name: r.Name, Disabled: r.Disabled, Groups: []Group{{Any: r.If.Test == rule.AnyOf}},
		Mailbox: r.Action(rule.FileInto).Mailbox, Trash: r.Does(rule.Trash),
		Flag: r.Does(rule.Flag), Seen: r.Does(rule.MarkSeen), Continue: !r.Does(rule.Stop),
		Label:   label.Label(r.Action(rule.Label).Value).Name(),
		Forward: r.Action(rule.Forward).Value,
	}
	for _, c := range r.If.Of {
		if len(c.Of) == 0 {
			f.add(0, rowOf(c))
			continue
		}
		f.Groups = append(f.Groups, Group{Any: c.Test == rule.AnyOf})
		for _, inner := range c.Of {
			f.add(len(f.Groups)-1, rowOf(inner))
		}
	}
	return f
}

func rowOf(c rule.Condition) Row {
	if c.Test == rule.Over || c.Test == rule.Under {
		unit, name := 1e3, " kB"
		if c.Size >= 1e6 {
			unit, name = 1e6, " MB"
		}
		size := strconv.FormatFloat(float64(c.Size)/unit, 'f', -1, 64)
		return Row{Field: string(c.Test), Value: size + name}
	}
	r := Row{"header", strings.Join(c.Headers, " "), string(c.Test), c.Value}
	if c.Not {
		r.Operator = "not-" + r.Operator
	}
	for field, names := range headers {
		if slices.Equal(names, c.Headers) {
			r.Field, r.Header = field, ""
		}
	}
	return r
}

// Rule converts the form to a rule, or returns the problem that prevents it.
func (f Form) Rule() (rule.Rule, *Problem) {
	r := rule.Rule{Name: f.Name, Disabled: f.Disabled}
	for i, g := range f.Groups {
		c, problem := g.condition()
		switch {
		case problem != nil:
			return r, problem
		case i == 0:
			r.If = c
		default:
			r.If.Of = append(r.If.Of, c)
		}
	}
	l, valid := label.New(f.Label)
	if f.Label != "" && !valid {
		return r, &Problem{Kind: "label"}
	}
	does := func(on bool, a rule.Action) {
		if on {
			r.Then = append(r.Then, a)
		}
	}
	does(f.Trash, rule.Action{Do: rule.Trash})
	does(f.Mailbox != 0, rule.Action{Do: rule.FileInto, Mailbox: f.Mailbox})
	does(f.Flag, rule.Action{Do: rule.Flag})
	does(f.Seen, rule.Action{Do: rule.MarkSeen})
	does(valid, rule.Action{Do: rule.Label, Value: string(l)})
	does(f.Forward != "", rule.Action{Do: rule.Forward, Value: f.Forward})
	does(!f.Continue, rule.Action{Do: rule.Stop})
	if r.Check() != nil {
		return r, &Problem{Kind: "rule"}
	}
	return r, nil
}

func (g Group) condition() (rule.Condition, *Problem) {
	group := rule.Condition{Test: rule.AllOf}
	if g.Any {
		group.Test = rule.AnyOf
	}
	for _, r := range g.Rows {
		test, not := strings.CutPrefix(r.Operator, "not-")
		c := rule.Condition{Test: rule.Test(test), Not: not, Headers: headers[r.Field]}
		if c.Test != rule.Exists {
			c.Value = r.Value
		}
		switch r.Field {
		case "header":
			c.Headers = []string{strings.TrimSuffix(r.Header, ":")}
		case "over", "under":
			size, ok := query.ParseSize(r.Value)
			if !ok {
				return group, &Problem{"size", r.Value}
			}
			c = rule.Condition{Test: rule.Test(r.Field), Size: size}
		}
		group.Of = append(group.Of, c)
	}
	return group, nil
}
