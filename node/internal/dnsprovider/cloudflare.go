package dnsprovider

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
)

// cloudflareClient sends the requests of Cloudflare's module. It restores the numbers of MX and SRV
// records that the module omits when they are 0, because the API requires them.
type cloudflareClient struct{}

// Do implements the module's HTTPClient.
func (cloudflareClient) Do(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodPost {
		return http.DefaultClient.Do(r)
	}
	body, err := completeRecord(r.Body)
	if err != nil {
		return nil, err
	}
	complete, err := http.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	complete.Header = r.Header
	return http.DefaultClient.Do(complete)
}

func completeRecord(body io.Reader) ([]byte, error) {
	var record map[string]any
	if err := json.NewDecoder(body).Decode(&record); err != nil {
		return nil, err
	}
	if record["type"] == "MX" {
		defaultToZero(record, "priority")
	}
	if data, ok := record["data"].(map[string]any); ok && record["type"] == "SRV" {
		defaultToZero(data, "priority", "weight", "port")
	}
	return json.Marshal(record)
}

func defaultToZero(object map[string]any, keys ...string) {
	for _, key := range keys {
		if object[key] == nil {
			object[key] = 0
		}
	}
}
