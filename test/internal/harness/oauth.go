package harness

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"golang.org/x/oauth2"
)

const (
	OAuthAnn      = "ann@a.example"
	OauthURN      = "urn:ietf:params:oauth:scope:"
	OauthAll      = OauthURN + "mail " + OauthURN + "calendars " + OauthURN + "contacts"
	OauthVerifier = "a-verifier-of-at-least-forty-three-characters"
)

var ConsentAccount = regexp.MustCompile(`name="account" value="(\d+)"`)

// OAuthApp is a mail program, with its user's browser. The browser follows no redirects.
type OAuthApp struct {
	Visitor
	ID, Redirect string
}

func (n Office) OAuthApp(user, id string) OAuthApp {
	a := OAuthApp{n.Visitor(user), id, "http://127.0.0.1:49152/"}
	a.Client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return a
}

// Via returns the same program and browser at another node.
func (a OAuthApp) Via(n *Node) OAuthApp {
	a.Node = n
	return a
}

// Request returns the path of an authorization request, with parameters added or replaced.
func (a OAuthApp) Request(scope string, pairs ...string) string {
	q := url.Values{"client_id": {a.ID}, "redirect_uri": {a.Redirect}, "response_type": {"code"},
		"scope": {scope}, "state": {"s"}, "code_challenge_method": {"S256"},
		"code_challenge": {oauth2.S256ChallengeFromVerifier(OauthVerifier)}}
	for i := 0; i < len(pairs); i += 2 {
		q.Set(pairs[i], pairs[i+1])
	}
	return "/oauth/authorize?" + q.Encode()
}

// allow fills in the consent form, and returns the URL that it leads to.
func (a OAuthApp) allow(request, name string) *url.URL {
	a.T.Helper()
	page := a.Get(request)
	account := ConsentAccount.FindStringSubmatch(page)
	if account == nil {
		a.T.Fatalf("no consent form: %.2000s", page)
	}
	answer := a.Has(a.Post(request, "answer=allow&account="+account[1]+"&name="+name), "303 ")
	back, err := url.Parse(strings.Fields(answer)[3])
	a.Must(err)
	return back
}

func (a OAuthApp) Code(scope, name string) string {
	a.T.Helper()
	return a.allow(a.Request(scope), name).Query().Get("code")
}

func (a OAuthApp) Redeem(code, verifier string) string {
	return a.Post("/oauth/token", "grant_type=authorization_code&client_id="+a.ID+"&code="+code+
		"&code_verifier="+verifier+"&redirect_uri="+a.Redirect)
}

func (a OAuthApp) Refresh(token string) string {
	return a.Post("/oauth/token", "grant_type=refresh_token&client_id="+a.ID+"&refresh_token="+token)
}

func (a OAuthApp) Tokens(answer string) (access, refresh string) {
	a.T.Helper()
	return a.Value(answer, "access_token"), a.Value(answer, "refresh_token")
}

func (a OAuthApp) LogIn(scope, name string) (access, refresh string) {
	a.T.Helper()
	return a.Tokens(a.Redeem(a.Code(scope, name), OauthVerifier))
}

func XOAuth2(user, token string) string {
	return Base64Of("user=" + user + "\x01auth=Bearer " + token + "\x01\x01")
}

// ListByMCP calls the tool list_databases with a bearer token.
func (n Office) ListByMCP(token string) string {
	return n.CallByMCP(token, `{"name":"list_databases"}`)
}

// CallByMCP calls a tool, given its name and arguments in JSON.
func (n Office) CallByMCP(token, call string) string {
	r, err := http.NewRequest(http.MethodPost, n.URL("/mcp"),
		strings.NewReader(`{"jsonrpc":"2.0","id":1,"method":"tools/call","params":`+call+"}"))
	n.Must(err)

	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "application/json, text/event-stream")
	answer, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return "no response: " + err.Error()
	}
	return n.Visitor("").Read(answer, nil)
}
