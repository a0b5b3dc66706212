package dnsprovider

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const token = "token-of-the-test"

// mockAPI answers all HTTP requests of the process in memory.
type mockAPI struct {
	http.Handler
	writes, failAt int // the write with the number failAt fails
}

func (m *mockAPI) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.Method != http.MethodGet {
		m.writes++
	}
	if given := r.Header.Get("Authorization"); given != "Bearer "+token ||
		r.Method != http.MethodGet && m.writes == m.failAt {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, `{"code":403,"message":%q,"errors":[{"message":%[1]q}]}`, "refused "+given)
	} else {
		m.ServeHTTP(w, r)
	}
	return w.Result(), nil
}

// mocked returns a provider of a kind, whose API has the foreign records.
func mocked(t *testing.T, kind, secret string) (Provider, *mockAPI) {
	mock := &mockAPI{Handler: map[string]func() http.Handler{
		kindCloudflare: cloudflareAPI, kindGandi: gandiAPI}[kind]()}
	before := http.DefaultTransport // Gandi's module takes no client
	http.DefaultTransport = mock
	t.Cleanup(func() { http.DefaultTransport = before })
	p, err := storeOn().New(Provider{Zone: "example.org", Kind: kind}, secret)
	must(t, err)
	return p, mock
}

type cloudflareRecord struct {
	ID       string `json:"id"`
	Type     string `json:"type"`
	Name     string `json:"name"`
	Content  string `json:"content"`
	Priority int    `json:"priority"`
	TTL      int    `json:"ttl"`
	Proxied  bool   `json:"proxied"`
	Data     struct {
		Priority, Weight, Port int
		Target                 string
	} `json:"data"`
}

// cloudflareAPI has records with ids and absolute names, and texts with or without quotes.
func cloudflareAPI() http.Handler {
	all := []cloudflareRecord{
		{Type: "TXT", Name: "example.org", Content: `"site-verification=1"`},
		{Type: "TXT", Name: "example.org", Content: "v=spf1 include:old.example ~all"},
		{Type: "MX", Name: "example.org", Content: "mx.old.example", Priority: 5},
		{Type: "CNAME", Name: "autoconfig.example.org", Content: "web.example.org"},
		{Type: "SRV", Name: "_imaps._tcp.example.org"},
	}
	all[4].Data.Weight, all[4].Data.Port, all[4].Data.Target = 1, 993, "imap.old.example"
	for i := range all {
		all[i].ID, all[i].TTL = strconv.Itoa(i), 600
	}
	next := len(all)
	answer := func(w http.ResponseWriter, result any) {
		json.NewEncoder(w).Encode(map[string]any{"success": true, "result": result,
			"result_info": map[string]int{"page": 1, "per_page": 100, "total_count": len(all)}})
	}
	const zones = " api.cloudflare.com/client/v4/zones"
	mux := http.NewServeMux()
	mux.HandleFunc("GET"+zones, func(w http.ResponseWriter, _ *http.Request) {
		answer(w, []map[string]string{{"id": "z", "name": "example.org"}})
	})
	mux.HandleFunc("GET"+zones+"/z/dns_records", func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		differs := func(key, value string) bool { return q.Has(key) && q.Get(key) != value }
		answer(w, slices.DeleteFunc(slices.Clone(all), func(c cloudflareRecord) bool {
			return differs("type", c.Type) || differs("name", c.Name) ||
				differs("content.exact", c.Content) ||
				!strings.Contains(c.Content, q.Get("content.contains"))
		}))
	})
	mux.HandleFunc("POST"+zones+"/z/dns_records", func(w http.ResponseWriter, r *http.Request) {
		const absent = -1
		c := cloudflareRecord{Priority: absent}
		c.Data.Priority, c.Data.Weight, c.Data.Port = absent, absent, absent
		json.NewDecoder(r.Body).Decode(&c)
		if c.Type == "MX" && c.Priority == absent ||
			c.Type == "SRV" && min(c.Data.Priority, c.Data.Weight, c.Data.Port) == absent {
			http.Error(w, `{"errors":[{"message":"a required number is missing"}]}`, http.StatusBadRequest)
			return
		}
		for _, number := range []*int{&c.Priority, &c.Data.Priority, &c.Data.Weight, &c.Data.Port} {
			*number = max(*number, 0)
		}
		c.ID, c.Name = strconv.Itoa(next), strings.TrimPrefix(c.Name+".example.org", "@.")
		all, next = append(all, c), next+1
		answer(w, c)
	})
	mux.HandleFunc("PATCH"+zones+"/z/dns_records/{id}", func(w http.ResponseWriter, r *http.Request) {
		i := slices.IndexFunc(all, func(c cloudflareRecord) bool { return c.ID == r.PathValue("id") })
		json.NewDecoder(r.Body).Decode(&all[i])
		answer(w, all[i])
	})
	mux.HandleFunc("DELETE"+zones+"/z/dns_records/{id}", func(w http.ResponseWriter, r *http.Request) {
		all = slices.DeleteFunc(all, func(c cloudflareRecord) bool { return c.ID == r.PathValue("id") })
		answer(w, map[string]string{"id": r.PathValue("id")})
	})
	return mux
}

type gandiSet struct {
	Name   string   `json:"rrset_name"`
	Type   string   `json:"rrset_type"`
	TTL    int      `json:"rrset_ttl"`
	Values []string `json:"rrset_values"`
}

// gandiAPI has whole sets, with values as in a zone file.
func gandiAPI() http.Handler {
	all := []gandiSet{
		{"@", "TXT", 600, []string{`"site-verification=1"`, `"v=spf1 include:old.example ~all"`}},
		{"@", "MX", 600, []string{"5 mx.old.example."}},
		{"_imaps._tcp", "SRV", 600, []string{"0 1 993 imap.old.example."}},
		{"autoconfig", "CNAME", 600, []string{"web"}},
	}
	const domain = "api.gandi.net/v5/livedns/domains/example.org"
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+domain, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"domain_records_href":"https://%s/records"}`, domain)
	})
	mux.HandleFunc("GET "+domain+"/records", func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(all)
	})
	mux.HandleFunc(domain+"/records/{name}/{type}", func(w http.ResponseWriter, r *http.Request) {
		named := func(s gandiSet) bool {
			return s.Name == r.PathValue("name") && s.Type == r.PathValue("type")
		}
		switch i := slices.IndexFunc(all, named); {
		case r.Method == http.MethodPut:
			var set gandiSet
			json.NewDecoder(r.Body).Decode(&set)
			all = append(slices.DeleteFunc(all, named), set)
			w.WriteHeader(http.StatusCreated)
		case i < 0:
			http.Error(w, `{"code":404}`, http.StatusNotFound)
		case r.Method == http.MethodDelete:
			all = slices.DeleteFunc(all, named)
			w.WriteHeader(http.StatusNoContent)
		default:
			json.NewEncoder(w).Encode(all[i])
		}
	})
	return mux
}

func TestAPIs(t *testing.T) {
	for _, kind := range []string{kindCloudflare, kindGandi} {
		t.Run(kind, func(t *testing.T) {
			p, _ := mocked(t, kind, token)
			checkContract(t, p)
			p, _ = mocked(t, kind, "another-token")
			if err := p.Check(t.Context()); err == nil || !strings.Contains(err.Error(), "refused") ||
				strings.Contains(err.Error(), "another-token") {
				t.Errorf("a wrong token: %v", err)
			}
		})
	}
}

func TestCloudflareGetsZeros(t *testing.T) {
	p, _ := mocked(t, kindCloudflare, token)
	must(t, p.Change(t.Context(), nil, records("@ MX 0 mail.example.org.",
		"_imaps._tcp SRV 0 1 993 mail.example.org.", "_pop3._tcp SRV 0 0 0 mail.example.org.")))
}

func TestSetAddressTTL(t *testing.T) {
	addresses := records("mail A 192.0.2.1", "mail A 192.0.2.2", "mail AAAA 2001:db8::1")
	for _, kind := range []string{kindCloudflare, kindGandi} {
		for write, done := 1, false; !done; write++ { // whichever request fails, no address is lost
			p, mock := mocked(t, kind, token)
			must(t, p.Change(t.Context(), nil, addresses))
			mock.failAt = mock.writes + write
			err := p.SetAddressTTL(t.Context(), "mail.example.org", 301)
			done = mock.writes < mock.failAt
			got, _ := p.Records(t.Context(), Names(addresses))
			if (err == nil) != done || len(got) != len(addresses) || done && got[0].TTL != 301 {
				t.Errorf("%s, write %d: left %v, %v", kind, write, got, err)
			}
		}
	}
}

func TestCloudflareDefaults(t *testing.T) {
	const name = "mail.example.org"
	ctx := t.Context()
	p, _ := mocked(t, kindCloudflare, token)
	must(t, p.Change(ctx, nil, records("mail A 192.0.2.1")))

	before, base, err := p.cloudflareAddresses(ctx, name)
	must(t, err)
	must(t, p.call(ctx, http.MethodPatch, base+"/"+before[0].ID, map[string]any{"ttl": 1, "proxied": true}, nil))

	if got, err := p.Records(ctx, []string{name}); err != nil || got[0].TTL != 300 {
		t.Errorf("records = %#v, %v; want the TTL 300", got, err)
	}
	if got, err := p.Proxied(ctx, name); !slices.Equal(got, []string{"192.0.2.1"}) {
		t.Errorf("proxied = %v, %v; want 192.0.2.1", got, err)
	}

	must(t, p.SetAddressTTL(ctx, name, 60))
	if after, _, err := p.cloudflareAddresses(ctx, name); err != nil || after[0].ID != before[0].ID {
		t.Errorf("after a change of the TTL: %v, %v; want the same record as in %v", after, err, before)
	}
}

// Whichever request fails, the zone is left as it was.
func TestFailedChangeIsReverted(t *testing.T) {
	add := records("@ TXT v=spf1 mx include:old.example ~all", "@ MX 10 mail.example.org.",
		"_imaps._tcp SRV 0 1 993 mail.example.org.", "autoconfig A 192.0.2.1")
	for _, kind := range []string{kindCloudflare, kindGandi} {
		for write := 1; ; write++ {
			p, mock := mocked(t, kind, token)
			mock.failAt = write
			if p.Change(t.Context(), foreign[1:], add) == nil {
				if write <= len(add)+len(foreign[1:]) {
					t.Errorf("%s: the failure of write %d is not reported", kind, write)
				}
				break
			}
			got, err := p.Records(t.Context(), Names(foreign))
			if err != nil || len(got) != len(foreign) || verify(got, nil, foreign) != nil {
				t.Errorf("%s, write %d: left %v, %v", kind, write, got, err)
			}
		}
	}
}

func TestUnexpectedAnswerIsAnError(t *testing.T) {
	p, mock := mocked(t, kindCloudflare, token)
	mock.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"result":[{"id":"z"}]}`) // without result_info
	})
	if err := p.Check(t.Context()); err == nil {
		t.Error("no error")
	}
}
