package compat

import (
	"bufio"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/pquerna/otp/totp"
)

func (p *probe) setHeader(field string) []string {
	name, value, _ := strings.Cut(field, ":")
	p.header = http.Header{name: {strings.TrimSpace(value)}}
	return nil
}

// request sends "METHOD PATH BODY" as the user, and follows no redirection.
func (p *probe) request(line string) *http.Response {
	method, line, _ := strings.Cut(line, " ")
	path, body, _ := strings.Cut(line, " ")
	r, err := http.NewRequest(method, "http://"+p.node.At("http")+path, strings.NewReader(body))
	p.must(err)
	r.SetBasicAuth(p.user, p.password)
	maps.Copy(r.Header, p.header)
	r.Host, p.header = p.header.Get("Host"), nil
	client := http.Client{Timeout: patience, Transport: p.node.Transport(),
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse
		}}
	response, err := client.Do(r)
	p.must(err)
	return response
}

// fetch returns the status with the media type, and the body.
func (p *probe) fetch(line string) (status string, body []byte) {
	response := p.request(line)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	p.must(err)
	media, _, _ := strings.Cut(response.Header.Get("Content-Type"), ";")
	return fmt.Sprint(response.StatusCode, " ", media), body
}

var xmlElement = regexp.MustCompile(`<[A-Za-z]+`)

func (p *probe) route(line string) []string {
	status, body := p.fetch(line)
	if strings.HasSuffix(status, "xml") {
		return append(xmlElement.FindAllString(string(body), -1), status)
	}
	return append(jsonFacts(body, leafType), status)
}

func (p *probe) body(line string) []string {
	status, body := p.fetch(line)
	return []string{fmt.Sprintf("%s %q", status, body)}
}

// event subscribes to a database's changes, runs a statement and describes the event.
func (p *probe) event(line string) (facts []string) {
	database, _, _ := strings.Cut(line, " ")
	response := p.request("GET /api/v1/databases/" + database + "/changes")
	defer response.Body.Close()
	p.query(line)
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if lines.Text() == "event: commit" && lines.Scan() {
			return jsonFacts([]byte(strings.TrimPrefix(lines.Text(), "data: ")), leafType)
		}
	}
	return nil
}

var (
	metricType   = regexp.MustCompile(`(?m)^# TYPE (.*)`)
	metricSeries = regexp.MustCompile(`(?m)^(\w+)\{(.*)\}`)
	metricLabel  = regexp.MustCompile(`(\w+)="[^"]*"`)
)

func (p *probe) metrics(string) (facts []string) {
	_, body := p.fetch("GET /metrics")
	for _, found := range metricType.FindAllStringSubmatch(string(body), -1) {
		facts = append(facts, found[1])
	}
	for _, series := range metricSeries.FindAllStringSubmatch(string(body), -1) {
		for _, label := range metricLabel.FindAllStringSubmatch(series[2], -1) {
			facts = append(facts, series[1]+"{"+label[0]+"}", series[1]+"{"+label[1]+"}")
		}
	}
	return facts
}

// enterWeb logs in, with a second factor if one is given: a recovery code, or "totp KEY".
func (p *probe) enterWeb(factor string) []string {
	p.browser = p.node.Caller(p.t)
	p.browser.Ask("/login", "address", p.user, "password", p.password)
	if key, ok := strings.CutPrefix(factor, "totp "); ok {
		var err error
		factor, err = totp.GenerateCode(key, time.Now().Add(p.offset))
		p.must(err)
	}
	if factor != "" {
		p.browser.Ask("/login/second", "code", factor)
	}
	return []string{fmt.Sprint("logged in: ", p.browser.In())}
}

// page opens "PATH TEXT" in the session of the last login, and looks for the text.
func (p *probe) page(line string) []string {
	path, want, _ := strings.Cut(line, " ")
	status, text, where := p.browser.Ask(path)
	if !strings.Contains(text, want) || where == "/login" && path != where {
		return []string{text}
	}
	return []string{fmt.Sprint(status)}
}

type probedResult struct {
	Columns, Types []string
	Rows           []json.RawMessage
}

// query runs "DATABASE STATEMENT" as the user.
func (p *probe) query(line string) probedResult {
	database, statement, _ := strings.Cut(line, " ")
	fields := map[string]string{"database": database, "sql": statement}
	if database == "mail" {
		fields["dialect"] = "sqlite" // the step for a released program
	}

	request, err := json.Marshal(fields)
	p.must(err)
	status, body := p.fetch("POST /api/v1/sql " + string(request))
	var answer struct{ Results []probedResult }
	if json.Unmarshal(body, &answer) != nil || len(answer.Results) != 1 {
		p.t.Fatalf("%s: %s %s", line, status, body)
	}
	return answer.Results[0]
}

func (p *probe) rows(line string) (facts []string) {
	for _, row := range p.query(line).Rows {
		facts = append(facts, string(row))
	}
	return facts
}

func (p *probe) digest(line string) []string {
	rows := p.rows(line)
	sum := sha256.Sum256([]byte(strings.Join(rows, "\n")))
	return []string{fmt.Sprintf("%d rows, SHA-256 %x", len(rows), sum)}
}

func (p *probe) columns(view string) (facts []string) {
	result := p.query("mail SELECT * FROM " + view + " LIMIT 0")
	for i, name := range result.Columns {
		facts = append(facts, name+" "+result.Types[i])
	}
	return facts
}
