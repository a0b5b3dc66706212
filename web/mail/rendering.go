package mail

import (
	"cmp"
	"context"
	"html/template"
	"io"
	"net/url"
	"slices"
	"strings"

	"trivet/format/mailbody"
	"trivet/internal/mail/packed"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web/mail/richtext"
)

// maxDecoration is the size in bytes above which an image with a name is also listed as an attachment.
const maxDecoration = 32 << 10

// rendering builds the display of a message's body, and of the messages attached to it.
type rendering struct {
	reader *reader
	view   *messageView
	root   *message.Part
	body   *storage.Body
	reply  bool    // quotations are folded
	left   int     // bytes of plain text that may still be shown
	plain  string  // the text that was shown last
	shown  []int64 // as in sanitize.Page
}

func (r *rendering) display(ctx context.Context, p bodyPlan) (d display, err error) {
	for _, t := range p.texts {
		switch {
		case r.left <= 0:
		case t.part.Subtype == "html":
			err = r.html(ctx, &d, t)
		default:
			err = r.text(&d, t)
		}
		if err != nil {
			return d, err
		}
	}
	slices.Sort(r.shown)
	photos := slices.DeleteFunc(p.inline, func(n numberedPart) bool {
		_, shown := slices.BinarySearch(r.shown, n.part.BodyOffset)
		return shown && (decodedSize(n.part) <= maxDecoration || n.part.Filename() == "")
	})
	for _, n := range append(p.files, photos...) {
		found, err := attachmentsOf(r.body, n, r.view.Path)
		if err != nil {
			return d, err
		}
		d.Files.add(found)
		if packed.Is(n.part) && r.left > 0 {
			if err := r.wrapped(&d, n); err != nil {
				return d, err
			}
		}
	}
	return d, nil
}

func (f *files) add(found []attachment) {
	n := min(len(found), maxFiles-len(f.Shown))
	for _, a := range found[:n] {
		f.Shown = append(f.Shown, a.file)
	}
	f.More += len(found) - n
}

// html adds a frame, in which the HTML is loaded from its own URL.
func (r *rendering) html(ctx context.Context, d *display, t numberedPart) error {
	view := r.view
	if err := ctx.Err(); err != nil {
		return err
	}
	page, err := r.reader.clean.Clean(view.ID, r.root, t.part, r.body, view.Remote)
	if err != nil {
		return err
	}
	if r.reply {
		page = page.Folded("")
	}
	b := block{Source: view.Path + "/part/" + t.at, Frame: view.Path + "/html/" + t.at,
		Height: page.Height, Native: page.Native, Cut: page.Cut}
	if view.Remote {
		b.Frame += "?images=1"
	} else {
		view.Blocked += page.Remote
	}
	if view.Light && !page.Native {
		b.Frame = withParameters(b.Frame, url.Values{"light": {"1"}})
	}
	d.Blocks, r.shown = append(d.Blocks, b), append(r.shown, page.Shown...)
	return nil
}

func (r *rendering) text(d *display, t numberedPart) error {
	u, err := unpack(r.body, t.part)
	r.show(d, t, u.text)
	d.Files.add(u.attachments(r.view.Path + "/part/" + t.at))
	return err
}

// wrapped shows the text of a winmail.dat or a signed message, unless it has just been shown.
func (r *rendering) wrapped(d *display, n numberedPart) error {
	u, err := unpack(r.body, n.part)
	if u.addsTo(r.plain) {
		r.show(d, n, u.text)
	}
	if packed.IsSigned(n.part) && (u.text != "" || len(u.files) > 0) && r.view.Seal != "" {
		r.view.Seal = "mail.sealed-signed"
	}
	return err
}

func (r *rendering) show(d *display, t numberedPart, whole string) {
	text := strings.ToValidUTF8(whole[:min(len(whole), r.left)], "")
	r.left, r.plain = r.left-len(whole), text
	b := block{Source: r.view.Path + "/part/" + t.at, Cut: r.left <= 0}
	b.Text = richtext.Linkify(unflow(t.part, text))
	if r.view.Mask.Address != "" {
		b.Text = template.HTML(linksAbout(r.view.ref).Replace(string(b.Text)))
	}
	d.Blocks, r.view.Seal = append(d.Blocks, b), cmp.Or(r.view.Seal, armorOf(text))
}

// enclosed renders an attached message. Messages attached to that one are listed as files.
func (r *rendering) enclosed(ctx context.Context, n numberedPart) (e *enclosed, err error) {
	env := n.part.Envelope
	e = &enclosed{Subject: subjectOf(env), Date: headerText(env.Date, maxName), From: authorOf(env)}
	e.display, err = r.display(ctx, planEnclosed(n.part.Children[0], n.at))
	return e, err
}

// readText returns up to limit bytes of a text part, as UTF-8.
func readText(body *storage.Body, p *message.Part, limit int64) (string, error) {
	var b strings.Builder
	text := message.DecodeText(p, io.NewSectionReader(body, p.BodyOffset, p.BodySize))
	_, err := io.Copy(&b, io.LimitReader(text, limit))
	return strings.ToValidUTF8(b.String(), "\ufffd"), err
}

// unflow joins the lines of a part in format=flowed into paragraphs.
func unflow(p *message.Part, text string) string {
	if !strings.EqualFold(p.Params.Get("format"), "flowed") {
		return text
	}
	return mailbody.Unflow(text, strings.EqualFold(p.Params.Get("delsp"), "yes"))
}
