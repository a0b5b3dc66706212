package settings

import (
	"context"
	"slices"

	"trivet/internal/protocol/jmap"
)

// quotaTypes maps the types that count against a quota to their capabilities.
var quotaTypes = map[string]string{"Email": jmap.Mail, "ContactCard": jmap.Contacts}

func (s *service) quotaModule() jmap.Module {
	t := &table{name: "Quota", load: s.quotas, restrict: withUsedTypes,
		properties: []string{"resourceType", "used", "hardLimit", "scope", "name", "types",
			"warnLimit", "softLimit", "description"},
		conditions: map[string]jmap.Condition[jmap.Record]{"name": nameContains,
			"scope": equals[string]("scope"), "resourceType": equals[string]("resourceType"),
			"type": jmap.Where(func(r jmap.Record, name string) bool {
				return slices.Contains(r["types"].([]string), name)
			})},
		sortKeys: map[string]jmap.SortKey[jmap.Record]{"name": byName,
			"used": func(r jmap.Record) (int64, string) { return r["used"].(int64), "" }},
	}
	m := t.module("urn:ietf:params:jmap:quota")
	m.Accounts = jmap.OwnAccount(nil)
	m.Methods["Quota/changes"] = func(ctx context.Context, c *jmap.Call) (any, error) {
		r, err := t.changes(ctx, c)
		return struct {
			*jmap.ChangesResponse
			UpdatedProperties []string `json:"updatedProperties"` // null: a hash does not tell
		}{ChangesResponse: r}, err
	}
	return m
}

// quotas returns a record for each limit that the account has.
func (s *service) quotas(ctx context.Context, u *jmap.User) (records []jmap.Record, _ error) {
	a, err := s.store.Account(ctx, u.Account.ID)
	if err != nil {
		return nil, err
	}
	collections, err := s.store.Collections.Usage(ctx, a.ID)
	add := func(resource string, used, limit int64, types ...string) {
		if limit > 0 {
			records = append(records, jmap.Record{"id": resource, "resourceType": resource, "used": used,
				"hardLimit": limit, "scope": "account", "name": a.Address, "types": types,
				"warnLimit": nil, "softLimit": nil, "description": nil})
		}
	}
	add("octets", a.UsedBytes+collections.Used, a.QuotaBytes, "Email", "ContactCard")
	add("count", a.UsedMessages, a.QuotaMessages, "Email")
	return records, err
}

// withUsedTypes hides the types that a request does not use, and quotas that have no others.
func withUsedTypes(c *jmap.Call, records []jmap.Record) (kept []jmap.Record) {
	for _, r := range records {
		types := slices.DeleteFunc(r["types"].([]string), func(name string) bool { return !c.Uses(quotaTypes[name]) })
		r["types"] = types
		if len(types) > 0 {
			kept = append(kept, r)
		}
	}
	return kept
}
