package admin

import (
	"cmp"
	"strings"
)

// storageActions are the forms for tiered storage.
var storageActions = map[string]action{
	"tier-set": {op: "tier.set", show: true, input: func(_ *call, f form) (any, error) {
		cache, err := f.sizeInBytes("cache")
		in := object{"where": f.text("where"), "after": f.text("after"), "cache": cache}
		if f.text("endpoint")+f.text("region")+f.text("key")+f.text("secret") != "" {
			in["access"] = f.s3Access()
		}
		return in, err
	}},
	"tier-claim": {op: "tier.claim", sure: "backup.sure-claim", input: func(*call, form) (any, error) {
		return object{}, nil
	}},
	"tier-off": {op: "tier.set", sure: "tier.sure-off", input: func(*call, form) (any, error) {
		return object{"off": true}, nil
	}},
	"tier-repair": {op: "tier.repair", input: func(_ *call, f form) (any, error) {
		identity, err := f.backupKey()
		return object{"identity": identity, "background": true}, err
	}},
}

// s3Access returns the endpoint and credentials in a form.
func (f form) s3Access() object {
	return object{"endpoint": f.text("endpoint"), "region": f.text("region"), "key": f.text("key"), "secret": f.text("secret")}
}

// backupKey returns the uploaded or pasted secret key of a backup.
func (f form) backupKey() (string, error) {
	identity, err := f.optional("identity_file")
	pasted := f.text("identity") // if a whole key file was pasted, the key is at its end
	return cmp.Or(identity, pasted[max(strings.LastIndex(pasted, secretKey), 0):]), err
}

type storagePage struct {
	Where, After          string
	Cache, Cached, Stored int64
	Messages, Leaving     int64
	Findings              []finding
	Repair                job[struct{ Objects int }]
}

// CacheMB returns the limit of the cache in MB, for the form.
func (p storagePage) CacheMB() string { return megabytes(p.Cache) }

func loadStorage(c *call) (any, error) {
	var p storagePage
	err := cmp.Or(c.ask("tier.status", object{}, &p), c.ask("errand.show", object{"name": "tier-repair"}, &p.Repair))
	return p, err
}
