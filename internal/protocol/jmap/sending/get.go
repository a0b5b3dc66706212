package sending

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail"
	"trivet/internal/mail/objectid"
	"trivet/internal/mail/submissions"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
)

type record = submissions.Record

func identityID(r record) string { return mail.Identity{Address: r.Identity}.ID() }
func emailID(r record) string    { return objectid.Email(r.Email) }
func sendAt(r record) time.Time  { return time.UnixMilli(r.SendAt).Truncate(time.Second) }

// render returns a record as an EmailSubmission. Bounces from other servers are in dsnBlobIds. A read
// receipt that names the Message-ID is in mdnBlobIds, and sets displayed.
func render(r record) jmap.Record {
	status, reports, receipts := jmap.Record{}, []string{}, []string{}
	for _, to := range r.Recipients {
		displayed := "unknown"
		if to.Displayed {
			displayed = "yes"
		}
		status[to.Address] = jmap.Record{"smtpReply": smtpReply(to), "delivered": to.Delivered, "displayed": displayed}
		if to.Receipt != 0 {
			receipts = append(receipts, email.BlobID(to.Receipt))
		}
		if to.Report != 0 {
			reports = append(reports, email.BlobID(to.Report))
		}
	}
	out := jmap.Record{"id": idPrefix + r.Trace, "identityId": identityID(r), "emailId": emailID(r),
		"threadId": r.Thread, "envelope": json.RawMessage(r.Envelope), "sendAt": jmap.UTCDate{Time: sendAt(r)},
		"undoStatus": r.Status, "deliveryStatus": nil, "dsnBlobIds": slices.Compact(reports), "mdnBlobIds": receipts}
	if len(status) > 0 {
		out["deliveryStatus"] = status
	}
	return out
}

var replyCode = regexp.MustCompile(`^[245]\d\d\b`)

// smtpReply returns a recipient's last reply, or makes one up if no server has given any.
func smtpReply(to submissions.Recipient) string {
	switch reply := strings.Join(strings.Fields(to.Reply), " "); {
	case replyCode.MatchString(reply):
		return reply
	case to.Delivered == "no":
		return "554 5.0.0 " + cmp.Or(reply, "Not delivered")
	case to.Delivered == "queued" && reply != "":
		return "451 4.0.0 " + reply
	default:
		return "250 2.0.0 " + cmp.Or(reply, "Accepted")
	}
}

func (s *Service) get(ctx context.Context, c *jmap.Call) (any, error) {
	var args jmap.GetArgs
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	state, err := s.state(ctx, c.Account)
	ids := args.IDs
	if ids == nil && err == nil {
		ids, err = s.search(ctx, c, jmap.Search{})
	}
	if err = cmp.Or(err, args.Allow(jmap.SortedKeys(render(record{}))...)); err != nil {
		return nil, err
	}
	if len(ids) > jmap.MaxObjectsInGet {
		return nil, jmap.ErrTooManyToGet
	}
	return args.Stream(ctx, state, func(add func(jmap.Record) error) error {
		for _, id := range ids { // one at a time, because each may have hundreds of recipients
			r, err := s.load(ctx, c.Account, id)
			if err == nil {
				err = add(r)
			}
			if err != nil && !errors.Is(err, jmap.ErrNotFound) {
				return err
			}
		}
		return nil
	}), nil
}

// load returns a submission, or [jmap.ErrNotFound].
func (s *Service) load(ctx context.Context, account int64, id string) (jmap.Record, error) {
	found, err := s.Store.Get(ctx, account, traceOf(id))
	if len(found) == 0 && err == nil {
		found, err = s.foreignRecords(ctx, account, func(other string) bool { return other == traceOf(id) })
	}
	if len(found) == 0 || err != nil {
		return nil, cmp.Or[error](err, jmap.ErrNotFound)
	}
	return render(found[0]), nil
}

func (s *Service) changes(ctx context.Context, c *jmap.Call) (any, error) {
	var args jmap.ChangesArgs
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	return s.changesSince(ctx, c, &args)
}

func (s *Service) changesSince(ctx context.Context, c *jmap.Call, args *jmap.ChangesArgs) (*jmap.ChangesResponse, error) {
	foreign, err := s.foreign(ctx, c.Account)
	if err != nil {
		return nil, err
	}
	since, before := splitState(args.SinceState)
	changes, err := s.Store.Changes(ctx, c.Account, since, args.Limit())
	if errors.Is(err, submissions.ErrCannotCalculate) {
		return nil, jmap.ErrCannotCalculate
	}
	if err != nil {
		return nil, err
	}
	r := args.Response(changes.State + stateSuffix(foreign))
	r.HasMoreChanges = changes.More
	for _, trace := range jmap.SortedKeys(changes.Records) {
		r.Add(idPrefix+trace, changes.Records[trace].Existed, changes.Records[trace].Exists)
	}
	if before == stateSuffix(foreign) {
		return r, nil
	}
	if before != "" || r.Len()+len(foreign) > args.Limit() {
		return nil, jmap.ErrCannotCalculate
	}
	for _, m := range foreign {
		r.Add(idPrefix+m.ID, false, true)
	}
	return r, nil
}
