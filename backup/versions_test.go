package backup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestExpiryOfVersions(t *testing.T) {
	for rule, days := range map[string]int{
		"<Status>Enabled</Status>": 30,
		"<Status>Enabled</Status><Filter><Prefix>mail/</Prefix></Filter>":                  30,
		"<Status>Enabled</Status><Filter><Prefix>mail/log/</Prefix></Filter>":              0,
		"<Status>Enabled</Status><Filter><Tag><Key>a</Key><Value>b</Value></Tag></Filter>": 0,
		"<Status>Disabled</Status>": 0,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("versioning") {
				fmt.Fprint(w, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
				return
			}
			fmt.Fprint(w, "<LifecycleConfiguration><Rule>", rule, "<NoncurrentVersionExpiration><NoncurrentDays>30",
				"</NoncurrentDays></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>")
		}))
		store := must[Store](t)(Open("s3://shelf/mail", &Access{Endpoint: server.URL, Region: "r", Key: "k", Secret: "s"}))
		if got := must[*Repository](t)(NewRepository(store, Keys{}, time.Now)).Versioning(t.Context()); got != (Versioning{true, days}) {
			t.Errorf("%s: %+v", rule, got)
		}
		server.Close()
	}
}
