package dnsprovider

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"github.com/libdns/libdns"
)

// This file has the requests that the modules of libdns do not offer.

const (
	cloudflareZones = "https://api.cloudflare.com/client/v4/zones"
	gandiDomains    = "https://api.gandi.net/v5/livedns/domains"
	// cloudflareAutomaticTTL is the meaning of the TTL 1, in seconds.
	cloudflareAutomaticTTL = 300
	maxAnswer              = 1 << 20 // bytes
)

// call makes a request to the provider's API. in and out are its JSON bodies, and may be nil.
func (p Provider) call(ctx context.Context, method, address string, in, out any) error {
	var body bytes.Buffer
	if in != nil {
		if err := json.NewEncoder(&body).Encode(in); err != nil {
			return err
		}
	}

	request, err := http.NewRequestWithContext(ctx, method, address, &body)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+p.credentials.Secret)
	request.Header.Set("Content-Type", "application/json")

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	answer, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	switch {
	case response.StatusCode/100 != 2:
		return fmt.Errorf("the API answers %s: %s", response.Status, answer)
	case err != nil || out == nil:
		return err
	}
	return json.Unmarshal(answer, out)
}

type cloudflareAddress struct {
	ID, Type, Content string
	Proxied           bool
}

// cloudflareAddresses returns the A and AAAA records of a name, and the URL of the zone's records.
func (p Provider) cloudflareAddresses(ctx context.Context, name string) (_ []cloudflareAddress, base string, _ error) {
	var zones struct{ Result []struct{ ID string } }
	if err := p.call(ctx, http.MethodGet, cloudflareZones+"?name="+url.QueryEscape(p.Zone), nil, &zones); err != nil {
		return nil, "", err
	}
	if len(zones.Result) != 1 {
		return nil, "", fmt.Errorf("the API lists %d zones of this name", len(zones.Result))
	}

	var records struct{ Result []cloudflareAddress }
	base = cloudflareZones + "/" + url.PathEscape(zones.Result[0].ID) + "/dns_records"
	err := p.call(ctx, http.MethodGet, base+"?name="+url.QueryEscape(name), nil, &records)

	isOther := func(a cloudflareAddress) bool { return !Record{Type: a.Type}.IsAddress() }
	return slices.DeleteFunc(records.Result, isOther), base, err
}

// Proxied returns the addresses of a name that the provider hides behind its HTTP proxy.
func (p Provider) Proxied(ctx context.Context, name string) (proxied []string, _ error) {
	if p.Kind != kindCloudflare {
		return nil, nil
	}

	err := p.use(ctx, func(ctx context.Context, _ backend) error {
		addresses, _, err := p.cloudflareAddresses(ctx, name)
		for _, a := range addresses {
			if a.Proxied {
				proxied = append(proxied, a.Content)
			}
		}
		return err
	})
	return proxied, err
}

func (p Provider) setCloudflareTTL(ctx context.Context, name string, ttl int) error {
	addresses, base, err := p.cloudflareAddresses(ctx, name)
	if err != nil {
		return err
	}

	for _, a := range addresses {
		if err := p.call(ctx, http.MethodPatch, base+"/"+url.PathEscape(a.ID), map[string]int{"ttl": ttl}, nil); err != nil {
			return err
		}
	}
	return nil
}

// setGandiTTL rewrites the sets of one name. records has all their members, because a set has one TTL.
func (p Provider) setGandiTTL(ctx context.Context, records []Record, ttl int) error {
	values := map[string][]string{} // by type
	for _, r := range records {
		values[r.Type] = append(values[r.Type], r.Value)
	}

	name := libdns.RelativeName(records[0].Name, p.Zone+".")
	for kind := range values {
		set := map[string]any{"rrset_name": name, "rrset_type": kind, "rrset_ttl": ttl, "rrset_values": values[kind]}
		if err := p.call(ctx, http.MethodPut, fmt.Sprintf("%s/%s/records/%s/%s", gandiDomains, p.Zone, name, kind), set, nil); err != nil {
			return err
		}
	}
	return nil
}
