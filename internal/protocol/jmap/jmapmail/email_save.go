package jmapmail

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/memory"
	"trivet/internal/mail/emails"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/blobs"
	"trivet/internal/protocol/jmap/email"
	"trivet/storage"
)

// saver runs the creations of an Email/set call. Clients save a draft by creating its new version and
// destroying the old one, and RFC 8620 lets the second step go ahead without the first. So saver
// removes the obstacles that the old version causes, and spares it if the creation still fails.
type saver struct {
	writer
	args     *jmap.SetArgs
	kept     map[int64]bool // the emails whose blobs outlast them
	replaced []int64        // the emails that a creation has destroyed
}

// unsaved records the creations of a request that have stored nothing.
type unsaved struct {
	failed bool
	equal  []int64 // the emails that were reported as existingId

	checkedAhead bool // failed covers the invalid creations of later calls
}

var errUnsaved = jmap.Errorf("forbidden",
	"the draft is kept because this request could not create its new version; see notCreated")

// blobFinder returns the blob with an id.
type blobFinder func(ctx context.Context, id string) (email.Blob, error)

// compose checks a client's object, and returns its message and its metadata.
func (s *saver) compose(ctx context.Context, object jmap.Object, find blobFinder) (_ *email.Draft, n newEmail, err error) {
	meta := jmap.Object{}
	for _, name := range metadataProperties {
		if value, given := object[name]; given {
			meta[name] = value
			delete(object, name)
		}
	}
	if n.labels, err = s.decodeLabels(meta, n.labels, jmap.Record{"receivedAt": &n.received}); err != nil {
		return nil, n, err
	}
	draft, err := email.Creation{Now: s.service.Now(), Address: s.User.Account.Address,
		Blob: func(id string) (email.Blob, error) { return find(ctx, id) }}.Compose(object)
	return draft, n, err
}

// create is the creator of Email/set.
func (s *saver) create(ctx context.Context, object jmap.Object) (*emails.Email, error) {
	draft, n, err := s.compose(ctx, object, s.attach)
	if err != nil {
		return nil, err
	}
	e, err := s.store(ctx, draft, n)
	if errors.Is(err, emails.ErrExists) && s.needsAnother(e) {
		return s.store(ctx, draft.Distinct(), n)
	}
	return e, err
}

// attach finds a blob. If that is a part of a draft, the client will name it again at the next save,
// when that version of the draft is gone.
func (s *saver) attach(ctx context.Context, id string) (email.Blob, error) {
	blob, err := s.blob(ctx, id)
	content := blobs.ContentOf(id)
	if err != nil || content == 0 {
		return blob, err
	}
	if v := s.editor.View; v.Email(content) == nil || v.IsDraft(content) {
		err = s.keepBlobs(ctx, content)
	}
	return blob, err
}

func (s *saver) keepBlobs(ctx context.Context, content int64) error {
	if s.kept[content] {
		return nil
	}
	err := s.service.Blobs.Keep(ctx, s.User, s.Account, content)
	s.kept[content] = err == nil
	return err
}

// needsAnother reports whether the request needs a new email beside an equal one, because it destroys
// the old one or sends the new one.
func (s *saver) needsAnother(equal *emails.Email) bool {
	return slices.Contains(s.doomed(), equal.ID) || s.Ahead("Email/set", strconv.Quote(objectid.Email(equal.ID))) ||
		s.Ahead("EmailSubmission/set", "")
}

// doomed returns the existing emails that the call is asked to destroy.
func (s *saver) doomed() (ids []int64) {
	for _, id := range s.args.Destroy {
		if e := s.editor.View.Email(objectid.ParseEmail(s.ID(id))); e != nil {
			ids = append(ids, e.ID)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

// store stores a draft. If it is the only one left to create and exceeds the quota, it takes the place
// of the doomed emails.
func (s *saver) store(ctx context.Context, draft *email.Draft, n newEmail) (_ *emails.Email, err error) {
	if n.content, err = s.service.Mail.Prepare(ctx, draft.Write); err != nil {
		return nil, err
	}
	defer n.content.Close()
	e, err := s.add(ctx, n)
	last := len(s.response.Created) == len(s.args.Create)-1 && !jmap.Shared[unsaved](s.Call).failed
	if storage.KindOf(err) != storage.KindOverQuota || !last || len(s.args.Destroy) == 0 {
		return e, err
	}
	doomed := s.doomed()
	if e, err = s.add(ctx, n, doomed...); err == nil {
		s.replaced = doomed
	}
	return e, err
}

// toDestroy returns the ids that remain to be destroyed, and reports the outcome for the others.
func (s *saver) toDestroy(ctx context.Context) (ids []string) {
	for _, id := range s.args.Destroy {
		content := objectid.ParseEmail(s.ID(id))
		if err := s.prepareDestruction(ctx, content); err != nil || slices.Contains(s.replaced, content) {
			s.response.Destroy(s.ID(id), translate(err))
		} else {
			ids = append(ids, id)
		}
	}
	return ids
}

// prepareDestruction fails for a draft whose new version may be missing. It keeps the blobs that later
// calls name.
func (s *saver) prepareDestruction(ctx context.Context, content int64) error {
	if s.Implicit || !s.editor.View.IsDraft(content) {
		return nil
	}
	unsaved := jmap.Shared[unsaved](s.Call)
	if !unsaved.failed && !unsaved.checkedAhead {
		unsaved.checkedAhead = true
		unsaved.failed = s.failsAhead(ctx)
	}
	switch {
	case unsaved.failed || slices.Contains(unsaved.equal, content):
		return errUnsaved
	case s.Ahead("Email/set", `"`+email.BlobID(content)):
		return s.keepBlobs(ctx, content)
	}
	return nil
}

// failsAhead reports whether a later call has an invalid creation.
func (s *saver) failsAhead(ctx context.Context) bool {
	find := func(ctx context.Context, id string) (email.Blob, error) {
		if strings.HasPrefix(s.ID(id), "#") { // a call in between may create it
			return email.Blob{}, errNotYet
		}
		return s.blob(ctx, id)
	}
	free := memory.Scope(ctx)
	for _, arguments := range s.Later("Email/set") {
		var later jmap.SetArgs
		if json.Unmarshal(arguments, &later) != nil || later.AccountID != s.args.AccountID {
			continue
		}
		for _, object := range later.Create {
			_, _, err := s.compose(ctx, object, find)
			free()
			if ctx.Err() != nil || err != nil && !errors.Is(err, errNotYet) {
				return true
			}
		}
	}
	return false
}

var errNotYet = errors.New("the blob has not been created yet")
