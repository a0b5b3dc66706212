package submit

import (
	"context"
	"slices"
	"time"

	"trivet/storage/message"
)

// leavingSuffix ends the key of the part of a copy that was split off for other servers.
const leavingSuffix = " elsewhere"

// passOn completes the copies that one forward, alias, redirect or group sends. Mailboxes here get the
// header as it is. If other servers would refuse that, they get a copy of their own.
func (r *router) passOn(ctx context.Context, copies ...messageCopy) (all []messageCopy, _ error) {
	for _, c := range withoutEmpty(copies) {
		c.fields = slices.Concat([]byte(deliveredTo+": "+c.by+crlf), c.fields)

		leaving := c
		if err := r.adaptHeader(ctx, &leaving); err != nil {
			return nil, Temporary(err)
		}

		if leaving.header != nil && len(c.accounts)+len(c.missing) > 0 {
			c.external = nil
			all = append(all, c)

			leaving.key += leavingSuffix
			leaving.accounts = nil
			leaving.missing = nil
		}
		all = append(all, leaving)
	}
	return all, nil
}

// adaptHeader gives a copy that leaves a header of its own, if it needs another From, or lacks a field that
// large providers demand.
func (r *router) adaptHeader(ctx context.Context, c *messageCopy) error {
	if !c.leavesSystem() {
		return nil
	}

	rewrite, err := r.mustRewriteFrom(ctx, c)
	if err != nil {
		return err
	}

	header := r.message.header
	if rewrite {
		header = rewriteFrom(header, c.byName, c.by, c.forGroup || !hasReplyTo(header))
		c.signers = []string{c.sealer}
		c.rewritten = true
	}

	if missing := r.missingFields(header); rewrite || missing != nil {
		c.header = slices.Concat(missing, header)
		c.structure, err = r.message.scan(c.header)
	}
	return err
}

// missingFields returns the Message-ID and the Date that a header lacks, unless they would break a signature.
func (r *router) missingFields(header []byte) (fields []byte) {
	for _, f := range [...]struct{ name, value string }{
		{"Message-ID", "<" + r.id + "@" + r.service.cfg.Hostname + ">"},
		{"Date", r.message.received.Format(time.RFC1123Z)},
	} {
		if _, found := message.FindHeader(header, f.name); !found && !isOversigned(header, f.name) {
			fields = append(fields, f.name+": "+f.value+crlf...)
		}
	}
	return fields
}
