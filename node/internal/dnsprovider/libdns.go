package dnsprovider

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libdns/cloudflare"
	"github.com/libdns/gandi"
	"github.com/libdns/libdns"
)

// module is the part of a libdns provider that api uses. SetRecords is left out, because it
// replaces whole sets.
//
// A module must be able to delete one record of a set, and to write MX records; Porkbun's can do neither.
type module interface {
	libdns.RecordGetter
	libdns.RecordAppender
	libdns.RecordDeleter
}

// api is the backend for a provider's API. The modules of libdns differ in how they quote texts and
// in what they delete, which the fields describe.
type api struct {
	provider Provider
	module   module
	zone     string // with its final dot
	// deletedText returns the form of a listed text by which the module finds it for deletion.
	// alone says that the name has no other TXT record.
	deletedText func(listed string, alone bool) string
	// deletesAllSRV says that deleting one SRV record deletes all of its name.
	deletesAllSRV bool
	leastTTL      int
}

func newAPI(p Provider) api {
	if p.Kind == kindCloudflare {
		return api{
			provider:      p,
			module:        &cloudflare.Provider{APIToken: p.credentials.Secret, HTTPClient: cloudflareClient{}},
			zone:          p.Zone + ".",
			deletedText:   func(listed string, _ bool) string { return `"` + listed + `"` },
			deletesAllSRV: true,
		}
	}
	return api{
		provider: p,
		module:   &gandi.Provider{BearerToken: p.credentials.Secret},
		zone:     p.Zone + ".",
		leastTTL: p.LeastTTL(),
		deletedText: func(listed string, alone bool) string {
			if alone {
				return strings.Trim(listed, `"`)
			}
			return listed
		},
	}
}

// guard turns a panic into an error. The modules panic on some answers that they do not expect.
func guard(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("unexpected answer from the API: %v", cause)
	}
}

func (a api) check(ctx context.Context) error {
	_, err := a.list(ctx, nil)
	return err
}

func (a api) list(ctx context.Context, names []string) (records []Record, err error) {
	defer guard(&err)
	all, err := a.module.GetRecords(ctx, a.zone)
	for _, listed := range all {
		rr := listed.RR()
		name := strings.ToLower(strings.TrimSuffix(libdns.AbsoluteName(rr.Name, a.zone), "."))
		if slices.Contains(names, name) && slices.Contains(types, rr.Type) {
			records = append(records, Record{name, rr.Type, a.valueOf(rr), a.ttlOf(rr), rr})
		}
	}
	return records, err
}

func (a api) valueOf(rr libdns.RR) string {
	switch rr.Type {
	case "TXT":
		return strings.ReplaceAll(strings.Trim(rr.Data, `"`), `" "`, "")
	case "CNAME", "MX", "SRV":
		target := strings.LastIndexByte(rr.Data, ' ') + 1
		return strings.ToLower(rr.Data[:target] + libdns.AbsoluteName(rr.Data[target:], a.zone))
	}
	return rr.Data
}

// change makes one request for each record. If one fails, it reverts the earlier ones.
func (a api) change(ctx context.Context, present, remove, add []Record) error {
	err := a.apply(ctx, present, remove, add)
	if err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	if revertErr := a.restore(ctx, present, add); revertErr != nil {
		return errors.Join(err, fmt.Errorf("the change may be half done: %w", revertErr))
	}
	return err
}

// setTTL changes records in place, which the modules cannot do, so that no failure removes one.
func (a api) setTTL(ctx context.Context, records []Record, ttl int) error {
	if a.provider.Kind == kindCloudflare {
		return a.provider.setCloudflareTTL(ctx, records[0].Name, ttl)
	}
	return a.provider.setGandiTTL(ctx, records, ttl)
}

// ttlOf returns the seconds for which a listed record may be cached.
func (a api) ttlOf(rr libdns.RR) int {
	if a.provider.Kind == kindCloudflare && rr.TTL == time.Second {
		return cloudflareAutomaticTTL
	}
	return int(rr.TTL.Seconds())
}

// restore brings back the records that were present before a change, and removes the added ones.
func (a api) restore(ctx context.Context, before, added []Record) error {
	now, err := a.list(ctx, Names(slices.Concat(before, added)))
	if err != nil {
		return err
	}
	remove, add, err := difference(now, added, before)
	if err != nil {
		return err
	}
	return a.apply(ctx, now, remove, add)
}

// apply adds records before it removes any, so that a name is never without its MX or SPF record.
// Only records that cannot stand beside an added one are removed first.
func (a api) apply(ctx context.Context, present, remove, add []Record) (err error) {
	defer guard(&err)
	present = slices.Clone(present)
	var last []Record
	for _, r := range remove {
		if !slices.ContainsFunc(add, r.excludes) {
			last = append(last, r)
		} else if present, err = a.remove(ctx, r, present); err != nil {
			return err
		}
	}
	for _, r := range add {
		if err := a.add(ctx, r); err != nil {
			return err
		}
		present = append(present, r)
	}
	for _, r := range last {
		if present, err = a.remove(ctx, r, present); err != nil {
			return err
		}
	}
	return nil
}

func (a api) add(ctx context.Context, r Record) error {
	rr := libdns.RR{Name: libdns.RelativeName(r.Name, a.zone), Type: r.Type, Data: r.Value,
		TTL: time.Duration(max(r.TTL, a.leastTTL)) * time.Second}
	if r.Type == "TXT" {
		rr.Data = zoneText(r.Value)
	}
	parsed, err := rr.Parse()
	if err == nil {
		_, err = a.module.AppendRecords(ctx, a.zone, []libdns.Record{parsed})
	}
	if err != nil {
		return fmt.Errorf("add %s: %w", r, err)
	}
	return nil
}

// remove deletes a listed record, and returns the present records that remain.
func (a api) remove(ctx context.Context, r Record, present []Record) ([]Record, error) {
	present = slices.DeleteFunc(present, r.Equal)
	rr := r.native.(libdns.RR)
	if r.Type == "TXT" {
		rr.Data = a.deletedText(rr.Data, !slices.ContainsFunc(present, r.sameSet))
	}
	parsed, err := rr.Parse()
	if err == nil {
		_, err = a.module.DeleteRecords(ctx, a.zone, []libdns.Record{parsed})
	}
	if err != nil {
		return nil, fmt.Errorf("remove %s: %w", r, err)
	}
	for _, other := range present {
		if a.deletesAllSRV && r.Type == "SRV" && other.sameSet(r) {
			if err := a.add(ctx, other); err != nil {
				return nil, err
			}
		}
	}
	return present, nil
}
