package settings

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/blobs"
	"trivet/internal/protocol/jmap/email"
)

const (
	sieveURI         = "urn:ietf:params:jmap:sieve"
	scriptBlobPrefix = "S"
)

func (s *service) sieveModule() jmap.Module {
	t := &table{name: "SieveScript", properties: []string{"name", "blobId", "isActive"}, load: s.scripts,
		conditions: map[string]jmap.Condition[jmap.Record]{"name": nameContains, "isActive": equals[bool]("isActive")},
		sortKeys:   map[string]jmap.SortKey[jmap.Record]{"name": byName, "isActive": byActivity},
		create:     s.createScript, update: s.updateScript, destroy: s.destroyScript}
	m := t.module(sieveURI)
	m.Describe = func(context.Context, *jmap.User) (any, error) { return jmap.Record{"implementation": "Trivet"}, nil }
	m.Accounts = jmap.OwnAccount(jmap.Record{
		"maxSizeScriptName": 4 * scripts.MaxName, "maxSizeScript": sieve.MaxScriptBytes,
		"maxNumberScripts": scripts.MaxScripts, "maxNumberRedirects": sieve.MaxRedirects,
		"sieveExtensions": sieve.Extensions(), "notificationMethods": strings.Fields(sieve.NotifyMethods),
		"externalLists": nil})
	m.Methods["SieveScript/validate"] = s.validateScript
	m.Methods["SieveScript/set"] = func(ctx context.Context, c *jmap.Call) (any, error) { return s.setScripts(ctx, c, t) }
	return m
}

func byActivity(r jmap.Record) (int64, string) { return 0, fmt.Sprint(r["isActive"]) }

func (s *service) scripts(ctx context.Context, u *jmap.User) (records []jmap.Record, _ error) {
	all, err := s.store.Sieve.Versions(ctx, u.Account.ID)
	for _, v := range all {
		records = append(records, jmap.Record{"id": "F" + v.ID, "name": v.Name, "isActive": v.Active,
			"blobId": scriptBlobPrefix + v.Digest})
	}
	return records, err
}

// scriptBlob implements [blobs.Source].
func (s *service) scriptBlob(ctx context.Context, u *jmap.User, account int64, id string) ([]byte, error) {
	if !u.Has(account, sieveURI) {
		return nil, email.ErrNoBlob
	}
	source, err := s.store.Sieve.Source(ctx, account, strings.TrimPrefix(id, scriptBlobPrefix))
	return []byte(source), err
}

// readScript returns a blob that is a valid script. Otherwise it returns a SetError.
func (s *service) readScript(ctx context.Context, c *jmap.Call, id string) (string, error) {
	blob, err := s.blobs.Open(ctx, c.User, c.Account, c.ID(id))
	switch {
	case errors.Is(err, email.ErrNoBlob):
		return "", blobs.NotFound(id)
	case err != nil:
		return "", err
	case blob.Size > sieve.MaxScriptBytes:
		return "", jmap.Errorf("tooLarge", "%v", scripts.ErrTooLarge)
	}
	r, err := blob.Open()
	if err != nil {
		return "", err
	}
	defer r.Close()
	source, err := io.ReadAll(r)
	if err != nil {
		return "", err
	}
	if _, err := sieve.Parse(string(source)); err != nil {
		return "", jmap.Errorf("invalidSieve", "%v", err)
	}
	return string(source), nil
}

func (s *service) validateScript(ctx context.Context, c *jmap.Call) (any, error) {
	var args struct {
		jmap.AccountArgs
		BlobID string `json:"blobId"`
	}
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	_, err := s.readScript(ctx, c, args.BlobID)
	invalid, _ := errors.AsType[*jmap.Error](err)
	if invalid == nil && err != nil {
		return nil, err
	}
	return jmap.Record{"accountId": args.AccountID, "error": invalid}, nil
}

func (s *service) createScript(ctx context.Context, c *jmap.Call, o jmap.Object) (string, error) {
	if o["blobId"] == nil {
		return "", jmap.InvalidProperties("blobId is missing", "blobId")
	}
	id, err := s.saveScript(ctx, c, nil, o)
	return "F" + id, err
}

func (s *service) updateScript(ctx context.Context, c *jmap.Call, old jmap.Record, changed jmap.Object) error {
	_, err := s.saveScript(ctx, c, old, changed)
	return err
}

func (s *service) saveBlob(ctx context.Context, c *jmap.Call, oldName, name, blobID string) (string, error) {
	source, err := s.readScript(ctx, c, blobID)
	if err != nil {
		return "", err
	}
	return s.store.Sieve.Save(ctx, c.Account, oldName, name, source)
}

// saveScript stores a script in place of old, which may be nil. It chooses a name if there is none.
func (s *service) saveScript(ctx context.Context, c *jmap.Call, old jmap.Record, o jmap.Object) (string, error) {
	oldName, _ := old["name"].(string)
	blobID, _ := old["blobId"].(string)
	var name *string
	if old != nil {
		name = new(oldName)
	}
	if err := o.Decode(jmap.Record{"name": &name, "blobId": &blobID}); err != nil {
		return "", err
	}
	all, err := s.scripts(ctx, c.User)
	if err != nil {
		return "", err
	}
	for n := 1; name == nil; n++ {
		if free := fmt.Sprint("script-", n); find(all, "name", free) == nil {
			name = &free
		}
	}

	var id string
	if blobID == old["blobId"] && *name != oldName { // saving it would change its level
		err = s.store.Sieve.Rename(ctx, c.Account, oldName, *name)
	} else {
		id, err = s.saveBlob(ctx, c, oldName, *name, blobID)
	}
	switch {
	case errors.Is(err, scripts.ErrExists):
		err = alreadyExists(err.Error(), find(all, "name", *name)["id"])
	case errors.Is(err, scripts.ErrName):
		err = jmap.InvalidProperties(err.Error(), "name")
	}
	return id, err
}

func (s *service) destroyScript(ctx context.Context, c *jmap.Call, old jmap.Record) error {
	err := s.store.Sieve.Delete(ctx, c.Account, old["name"].(string))
	if errors.Is(err, scripts.ErrActive) {
		return jmap.Errorf("sieveIsActive", "%v", err)
	}
	return err
}

// setScripts implements SieveScript/set (RFC 9661 section 2.4).
func (s *service) setScripts(ctx context.Context, c *jmap.Call, t *table) (any, error) {
	var args struct {
		jmap.SetArgs
		Activate   string `json:"onSuccessActivateScript"`
		Deactivate bool   `json:"onSuccessDeactivateScript"`
	}
	e, err := t.edit(ctx, c, &args)
	if err != nil {
		return nil, err
	}
	r, err := e.run(&args.SetArgs)
	if err != nil || r.Failed() {
		return r, err
	}
	// The RFC has an unknown id ignored.
	active, next := find(e.records, "isActive", true), find(e.records, "id", c.ID(args.Activate))
	if next == nil && !args.Deactivate || active["id"] == next["id"] {
		return r, nil
	}
	name, _ := next["name"].(string)
	if err := s.store.Sieve.Activate(ctx, c.Account, name); err != nil {
		return r.Finish("", err)
	}
	e.reportActivity(r, active, false)
	e.reportActivity(r, next, true)
	e.setStates(r)
	return r, nil
}

// reportActivity adds a script's new isActive to the response. script may be nil.
func (e *editor) reportActivity(r *jmap.SetResponse, script jmap.Record, active bool) {
	if script == nil {
		return
	}
	id := script["id"].(string)
	script["isActive"], e.written = active, append(e.written, id)
	reported := r.Updated[id]
	for _, created := range r.Created {
		if created["id"] == id {
			reported = created
		}
	}
	if reported == nil {
		r.Update(id, jmap.Record{"isActive": active}, nil)
	} else {
		reported["isActive"] = active
	}
}
