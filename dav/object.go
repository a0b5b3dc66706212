package dav

import (
	"cmp"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"trivet/groupware"
	"trivet/internal/base/memory"
	"trivet/storage/collection"
)

// entityTags parses a header's entity tags; nil if it is absent. It ignores the weak prefix, which
// compressing proxies add.
func (r *request) entityTags(field string) (tags []string) {
	for _, line := range r.Header.Values(field) {
		for tag := range strings.SplitSeq(line, ",") {
			tags = append(tags, strings.Trim(strings.TrimPrefix(strings.TrimSpace(tag), "W/"), `"`))
		}
	}
	return tags
}

func (r *request) condition() groupware.Condition {
	return groupware.Condition{
		Match:       r.entityTags("If-Match"),
		NoneMatch:   r.entityTags("If-None-Match"),
		ScheduleTag: strings.Join(r.entityTags("If-Schedule-Tag-Match"), ","),
		NoReply:     r.Header.Get("Schedule-Reply") == "F",
	}
}

func (r *request) get(target resource) error {
	if err := r.load(&target); err != nil {
		return err
	}
	switch target.class {
	case classObject:
		return r.getObject(target)
	case classCollection:
		return r.send(target.in.Kind, exportTag(target.in),
			func(w io.Writer) error { return r.user.Export(r.ctx, target.in.ID, w) })
	}
	http.Error(r.w, "Enter this URL in a CalDAV or CardDAV client.", http.StatusOK)
	return nil
}

func (r *request) getObject(target resource) error {
	o, h := target.object, r.w.Header()
	if !(groupware.Condition{Match: r.entityTags("If-Match")}).Holds(o) {
		return writeProblem(target, groupware.ErrChanged)
	}
	switch target.in.Kind {
	case collection.Events:
		h.Set("Schedule-Tag", quoted(o.ScheduleTag))
	case collection.Cards:
		first, _, _ := strings.Cut(r.Header.Get("Accept"), ",")
		_, wanted, _ := mime.ParseMediaType(first) // an invalid type requests no version
		o.Data = addressData(o.Data, wanted["version"], nil)
		h.Set("Vary", "Accept")
	}
	h.Set("Last-Modified", o.Changed.Format(http.TimeFormat))
	h.Set("Content-Length", strconv.Itoa(len(o.Data)))
	return r.send(target.in.Kind, o.ETag, func(w io.Writer) error {
		_, err := w.Write(o.Data)
		return err
	})
}

func exportTag(c groupware.Collection) string {
	return collection.ETag([]byte(c.Token() + c.Name()))
}

func (r *request) send(kind collection.Kind, etag string, write func(io.Writer) error) error {
	r.w.Header().Set("ETag", quoted(etag))
	if slices.Contains(r.entityTags("If-None-Match"), etag) {
		return r.done(http.StatusNotModified)
	}
	r.w.Header().Set("Content-Type", contentType(kind))
	r.w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return nil
	}
	return write(r.w)
}

// published serves a published calendar to anyone who has its link.
func (r *request) published() error {
	if !r.secure() && r.hasHost() { // some programs read webcal: as http:
		http.Redirect(r.w, r.Request, "https://"+r.cfg.Host()+r.URL.EscapedPath(),
			http.StatusMovedPermanently)
		return nil
	} else if !r.secure() {
		return errNoTLS
	}
	if err := r.catchUp(); err != nil {
		return err
	}
	r.ContentLength = 0 // a body is not read, and must not let a visitor reserve memory
	done, err := r.admit(0)
	if err != nil {
		return err
	}
	defer done()
	c, write, err := r.cfg.Service.Published(r.ctx, strings.TrimSuffix(r.PathValue("file"), ".ics"))
	if err != nil {
		return err
	}
	r.w.Header().Set("X-Robots-Tag", "noindex")
	return r.send(c.Kind, exportTag(c), write)
}

func mustBeObject(res resource) error {
	switch res.class {
	case classObject:
		return nil
	case classOrphan:
		return errNoParent
	}
	return errMethod
}

// data reads the body up to one byte over the size limit, so that the service rejects it.
func (r *request) data() ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r.Body, collection.MaxObjectSize+1))
	if err != nil {
		return nil, badRequest("the request body is truncated")
	}
	return data, memory.Reserve(r.ctx, 2*memory.OfLines(data)) // with the object that it replaces
}

func (r *request) put(target resource) error {
	data, err := r.data()
	if err := cmp.Or(mustBeObject(target), err); err != nil {
		return err
	}
	saved, err := r.user.Put(r.ctx, target.in.ID, target.name, data, r.condition())
	if err != nil {
		return writeProblem(target, err)
	}
	r.w.Header().Set("ETag", quoted(saved.ETag))
	if target.in.Kind == collection.Events {
		r.w.Header().Set("Schedule-Tag", quoted(saved.Stored))
	}
	return r.written(saved.Created)
}

func (r *request) written(created bool) error {
	if created {
		return r.done(http.StatusCreated)
	}
	return r.done(http.StatusNoContent)
}

func (r *request) delete(target resource) error {
	err := r.load(&target)
	switch {
	case err != nil:
	case target.class == classObject:
		err = r.user.Delete(r.ctx, target.in.ID, target.name, r.condition())
	case target.class == classCollection:
		err = r.user.RemoveWith(r.ctx, target.in.ID, groupware.Removal{NoReply: r.condition().NoReply})
	default:
		err = errMethod
	}
	if err != nil {
		return writeProblem(target, err)
	}
	return r.done(http.StatusNoContent)
}

// move answers MOVE and COPY.
func (r *request) move(source resource) error {
	if r.Header.Get("Destination") == "" {
		return badRequest("the Destination header is missing")
	}
	target, err := r.locate(r.Header.Get("Destination"))
	if err := cmp.Or(err, r.load(&source), mustBeObject(source), mustBeObject(target)); err != nil {
		return err
	}
	from := groupware.Place{Collection: source.in.ID, Name: source.name, Condition: r.condition()}
	to := groupware.Place{Collection: target.in.ID, Name: target.name}
	if r.Header.Get("Overwrite") == "F" {
		to.Condition = groupware.IfMatch("")
	}
	transfer := r.user.Move
	if r.Method == "COPY" {
		transfer = r.user.Copy
	}
	created, err := transfer(r.ctx, from, to)
	if err != nil {
		return writeProblem(target, err)
	}
	return r.written(created)
}
