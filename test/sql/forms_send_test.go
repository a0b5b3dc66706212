package sql

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/testkit/sqlscript"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// form is a way to send a statement.
type form struct {
	name string
	send func(*replay, *sqlscript.Statement) sqlscript.Answer
	// applies selects among the statements of postgresql databases. If it is nil, the form takes all
	// statements of all dialects.
	applies   func(*replay, *sqlscript.Statement) bool
	mayRefuse bool // some statements are not valid in this form, or their plan meets a failing cast
}

const atFollower = "at a follower"

// forms begins with the one that needs a connection of its own.
var forms = []form{
	{name: atFollower, send: func(r *replay, s *sqlscript.Statement) sqlscript.Answer { return s.Run(r.conn) }},
	{name: "in lower case", send: inCase(strings.ToLower)},
	{name: "in upper case", send: inCase(strings.ToUpper), applies: func(*replay, *sqlscript.Statement) bool { return true }},
	{name: "with comments", send: (*replay).withComments},
	{name: "without rewrites", send: (*replay).withoutRewrites, applies: (*replay).usesRows, mayRefuse: true},
	{name: "with parameters", send: (*replay).withParameters, applies: (*replay).usesRows, mayRefuse: true},
	{name: "in a view", send: (*replay).inView, applies: (*replay).isQuery, mayRefuse: true},
	{name: "in a function", send: (*replay).inFunction, applies: (*replay).usesRows, mayRefuse: true},
	{name: "in a trigger", send: (*replay).inTrigger, mayRefuse: true,
		applies: func(r *replay, s *sqlscript.Statement) bool { return r.usesRows(s) && !r.countsDepth }},
	{name: "by HTTP", send: (*replay).byHTTP, applies: (*replay).needsNoSession},
	{name: "in the console", send: (*replay).inConsole, mayRefuse: true,
		applies: func(r *replay, s *sqlscript.Statement) bool { return r.isQuery(s) && r.needsNoSession(s) }},
}

var (
	rowVerbs    = syntax.NewKeywords("SELECT VALUES TABLE WITH ( INSERT UPDATE DELETE MERGE")
	usesSession = regexp.MustCompile(`(?i)currval|lastval|nextval|setval|advisory|pg_locks|pg_backend_pid|current_setting`)
)

// usesRows reports whether a statement reads or changes rows, and has no parameters.
func (r *replay) usesRows(s *sqlscript.Statement) bool {
	selectsInto := strings.HasPrefix(s.Recorded.Outcome, "SELECT")
	return rowVerbs.Has(syntax.Verb(s.SQL)) && s.Params == nil && !selectsInto && s.Recorded.State() != "42601"
}

func (r *replay) isQuery(s *sqlscript.Statement) bool {
	return r.usesRows(s) && s.Recorded.Outcome == ""
}

func (r *replay) needsNoSession(s *sqlscript.Statement) bool {
	hasNullDocument := strings.Contains(s.Recorded.String(), "| null") // in JSON, NULL looks the same
	return !hasNullDocument && r.usesRows(s) && !r.hasState && r.conn.TxStatus() == 'I' && !usesSession.MatchString(s.SQL)
}

// runAs runs a statement with another text.
func (r *replay) runAs(s *sqlscript.Statement, sql string) sqlscript.Answer {
	other := *s
	other.SQL = sql
	return other.Run(r.conn)
}

// respell replaces each token and the gap before it, also in the bodies of functions.
func respell(sql string, replace func(gap string, before, t syntax.Token) string) string {
	var out strings.Builder
	var before syntax.Token
	for t := range syntax.Scan(sql) {
		written := t
		if strings.HasPrefix(t.Text, "$$") && (before.Is("AS") || before.Is("DO")) {
			written.Text = "$$" + respell(t.Value(), replace) + "$$"
		}
		out.WriteString(replace(sql[before.End():t.Pos], before, written))
		before = t
	}
	return out.String() + sql[before.End():]
}

var asciiLetters = regexp.MustCompile(`[A-Za-z]+`)

func inCase(convert func(string) string) func(*replay, *sqlscript.Statement) sqlscript.Answer {
	return func(r *replay, s *sqlscript.Statement) sqlscript.Answer {
		return r.runAs(s, respell(s.SQL, func(gap string, _, t syntax.Token) string {
			if t.Kind != syntax.Word || t.Text == "N" && !r.isPostgreSQL { // to SQLite, n'a' is a column with an alias
				return gap + t.Text
			}
			return gap + asciiLetters.ReplaceAllStringFunc(t.Text, convert)
		}))
	}
}

// gaps separate tokens. The last two are only PostgreSQL's.
var gaps = []string{" ", "\t", "\r\n", "\r", " /**/ ", " /* it's; $1 random() */ ", " -- \"; /*\n",
	" /* a /* b */ ; DELETE ' */ ", " -- a\r"}

func (r *replay) withComments(s *sqlscript.Statement) sqlscript.Answer {
	if strings.Contains(s.SQL, "/*") { // respell does not know nested comments
		return s.Run(r.conn)
	}

	choices := gaps[:len(gaps)-2]
	if r.isPostgreSQL {
		choices = gaps
	}
	return r.runAs(s, respell(s.SQL, func(gap string, before, t syntax.Token) string {
		separates := gap != "" || before.Kind == syntax.End || r.isPostgreSQL && strings.Contains("( ) [ ] , ::", t.Text)
		if separates && (before.Kind != syntax.String || t.Kind != syntax.String) {
			gap = choices[r.IntN(len(choices))]
		}
		return gap + t.Text
	}))
}

var leadingWith = regexp.MustCompile(`(?i)^WITH (RECURSIVE )?`)

// withoutRewrites adds a name that the planner reserves, so that it leaves the statement alone.
func (r *replay) withoutRewrites(s *sqlscript.Statement) sqlscript.Answer {
	const unused = "form_unused (pg_planned) AS (SELECT 1)"
	if leadingWith.MatchString(s.SQL) {
		return r.runAs(s, leadingWith.ReplaceAllString(s.SQL, "${0}"+unused+", "))
	}
	return r.runAs(s, "WITH "+unused+" "+s.SQL)
}

var beforeOperand = syntax.NewKeywords("= <> < <= > >= + * / % || LIKE ILIKE THEN ELSE LIMIT OFFSET @> ~")

func (r *replay) withParameters(s *sqlscript.Statement) sqlscript.Answer {
	numbers := map[string]int{} // equal integers share one, so that an expression still matches its key of GROUP BY
	lifted := *s
	lifted.SQL = respell(s.SQL, func(gap string, before, t syntax.Token) string {
		_, notInteger := strconv.ParseInt(t.Text, 10, 32)
		format := "%s$%d"
		switch {
		case t.Kind == syntax.String && (beforeOperand.Has(before.Text) || before.Is("(") || before.Is(",")):
		case notInteger == nil && beforeOperand.Has(before.Text):
			format += "::int"
		default:
			return gap + t.Text
		}

		if notInteger != nil || numbers[t.Text] == 0 {
			lifted.Params = append(lifted.Params, []byte(t.Value()))
			numbers[t.Text] = len(lifted.Params)
		}
		return fmt.Sprintf(format, gap, numbers[t.Text])
	})

	got := lifted.Run(r.conn)
	got.Params = nil
	return got
}

func (r *replay) inView(s *sqlscript.Statement) sqlscript.Answer {
	var names []string
	for i := range s.Recorded.Columns {
		names = append(names, fmt.Sprint("c", i))
	}
	if err := r.exec("CREATE VIEW form_view (" + strings.Join(names, ", ") + ") AS " + s.SQL); err != nil {
		return sqlscript.Failure(err)
	}
	defer r.exec("DROP VIEW form_view") // in a failed transaction, the rollback drops it

	got := r.runAs(s, "SELECT * FROM form_view")
	if got.State() != "" {
		return got
	}
	return answerOf(s, got.Rows, len(got.Rows))
}

// answerOf completes the answer of a form that shows only the rows, and how many have changed.
func answerOf(s *sqlscript.Statement, rows [][]string, changed int) sqlscript.Answer {
	a := sqlscript.Answer{Columns: s.Recorded.Columns, Rows: rows}
	if tag := s.Recorded.Outcome; tag != "" && s.Recorded.State() == "" {
		a.Outcome = strings.TrimRight(tag, "0123456789") + strconv.Itoa(changed)
	}
	return a
}

// typeOf returns the type of a recorded column, which may have a name.
func typeOf(column string) string { return column[strings.LastIndexByte(column, ' ')+1:] }

func (r *replay) inFunction(s *sqlscript.Statement) sqlscript.Answer {
	return r.inBody(s, "int", "SELECT form_function() FROM (VALUES (1)) v")
}

func (r *replay) inTrigger(s *sqlscript.Statement) sqlscript.Answer {
	return r.inBody(s, "trigger", `CREATE TABLE form_table (n int);
		CREATE TRIGGER form AFTER INSERT ON form_table FOR EACH ROW EXECUTE FUNCTION form_function();
		INSERT INTO form_table VALUES (1); DROP TABLE form_table`)
}

// raisedPrefix begins the notices in which a body sends its values.
const raisedPrefix = "form:"

// inBody runs a statement in form_function, which the script caller calls.
func (r *replay) inBody(s *sqlscript.Statement, returns, caller string) sqlscript.Answer {
	r.raised = nil
	err := r.exec("CREATE FUNCTION form_function() RETURNS " + returns + " LANGUAGE plpgsql AS $form$" + bodyOf(s) +
		"$form$; " + caller + "; DROP FUNCTION form_function")
	if err != nil {
		return sqlscript.Failure(err)
	}

	if s.Recorded.Columns == nil {
		changed, _ := strconv.Atoi(strings.Join(r.raised, "")) // a query that should have failed sends nothing
		return answerOf(s, nil, changed)
	}

	values := make([]string, len(r.raised))
	for i, text := range r.raised {
		values[i] = sqlscript.FormatValue([]byte(text))
		if text == "<NULL>" {
			values[i] = "NULL"
		}
	}
	rows := slices.Collect(slices.Chunk(values, len(s.Recorded.Columns)))
	return answerOf(s, rows, len(rows))
}

// printedOtherwise are the types whose cast to text differs from their output.
var printedOtherwise = syntax.NewKeywords("bool bpchar inet")

// bodyOf returns a body that runs a statement, and raises its values or the number of changed rows.
func bodyOf(s *sqlscript.Statement) string {
	const raise = "RAISE INFO '" + raisedPrefix + "%', "
	if s.Recorded.Columns == nil && syntax.Verb(s.SQL) == "SELECT" {
		return "DECLARE form_row record; BEGIN FOR form_row IN " + s.SQL + " LOOP END LOOP; RETURN NULL; END"
	}
	if s.Recorded.Columns == nil {
		return "DECLARE form_count int; BEGIN " + s.SQL + "; GET DIAGNOSTICS form_count = ROW_COUNT; " +
			raise + "form_count; RETURN NULL; END"
	}

	var names []string
	var declarations, raises string
	for i, column := range s.Recorded.Columns {
		kind := "text"
		if printedOtherwise.Has(typeOf(column)) {
			kind = typeOf(column)
		}
		names = append(names, fmt.Sprint("form_", i))
		declarations += names[i] + " " + kind + "; "
		raises += raise + names[i] + "; "
	}
	return "DECLARE " + declarations + "BEGIN FOR " + strings.Join(names, ", ") + " IN " + s.SQL + " LOOP " + raises +
		"END LOOP; RETURN NULL; END"
}

func (r *replay) byHTTP(s *sqlscript.Statement) sqlscript.Answer {
	body := pgsql.Must(json.Marshal(map[string]string{"database": r.database, "sql": s.SQL}))
	request := pgsql.Must(http.NewRequest(http.MethodPost, r.console.URL+"/api/v1/sql", strings.NewReader(string(body))))
	request.SetBasicAuth("admin@"+domain, password)
	return fromJSON(s, pgsql.Must(http.DefaultClient.Do(request)))
}

func (r *replay) inConsole(s *sqlscript.Statement) sqlscript.Answer {
	query := url.Values{"sql": {s.SQL}, "_format": {"json"}}
	return fromJSON(s, pgsql.Must(r.console.Client.Get(r.console.URL+"/sql/"+r.database+"?"+query.Encode())))
}

// jsonResult is a response of the HTTP API or the console.
type jsonResult struct {
	Results []jsonResult
	Rows    [][]any
	Changed int `json:"rows_affected"`
	Error   struct{ SQLState, Message string }
}

func fromJSON(s *sqlscript.Statement, response *http.Response) sqlscript.Answer {
	defer response.Body.Close()

	var result jsonResult
	switch err := decodeJSON(response.Body, &result); {
	case err != nil && response.StatusCode/100 == 4: // the console's page of errors
		return sqlscript.Answer{Outcome: "ERROR 0A000 " + response.Status}
	case err != nil:
		return sqlscript.Answer{Outcome: "ERROR XX000 " + response.Status}
	case result.Error.SQLState != "":
		return sqlscript.Answer{Outcome: "ERROR " + result.Error.SQLState + " " + result.Error.Message}
	case result.Results != nil:
		result = result.Results[0]
	}

	rows := make([][]string, len(result.Rows))
	for i, values := range result.Rows {
		for j, column := range s.Recorded.Columns {
			text := sqlscript.FormatValue(asInProtocol(values[j], typeOf(column)))
			if typeOf(column) == "json" || typeOf(column) == "jsonb" {
				text = recordedDocument(s, values[j], j)
			}
			rows[i] = append(rows[i], text)
		}
	}
	return answerOf(s, rows, result.Changed)
}

// recordedDocument returns the recorded spelling of a document in a column, which a response embeds.
func recordedDocument(s *sqlscript.Statement, document any, column int) string {
	for _, row := range s.Recorded.Rows {
		texts := []string{row[column]}
		unquoted, err := strconv.Unquote(row[column])
		if err == nil && sqlscript.FormatValue([]byte(unquoted)) == row[column] { // the quotes may be the script's
			texts = append(texts, unquoted)
		}

		for _, text := range texts {
			var recorded any
			if decodeJSON(strings.NewReader(text), &recorded) == nil && reflect.DeepEqual(recorded, document) {
				return row[column]
			}
		}
	}
	return sqlscript.FormatValue(asInProtocol(document, "json"))
}

func decodeJSON(from io.Reader, to any) error {
	decoder := json.NewDecoder(from)
	decoder.UseNumber()
	return decoder.Decode(to)
}

// asInProtocol returns the text that PostgreSQL's protocol has for a value of JSON.
func asInProtocol(v any, kind string) []byte {
	text := fmt.Sprint(v)
	switch {
	case v == nil:
		return nil
	case kind == "bool":
		text = text[:1]
	case kind == "bytea":
		text = fmt.Sprintf(`\x%x`, pgsql.Must(base64.StdEncoding.DecodeString(text)))
	case kind == "timestamp", kind == "timestamptz":
		text = strings.NewReplacer("T", " ", "+00:00", "+00").Replace(text)
	case kind == "float4" && !strings.HasSuffix(text, "Infinity"):
		text = strconv.FormatFloat(pgsql.Must(strconv.ParseFloat(text, 32)), 'g', -1, 32)
	}
	return []byte(text)
}
