package mail

import (
	"cmp"
	"context"
	"html/template"
	"net/http"
	"regexp"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/richtext"
)

const (
	// snippetTemplate is the kind of snippet that holds a template.
	snippetTemplate = "template"
	// filesStart and filesEnd enclose the name of a template's files, at the start of its HTML.
	filesStart, filesEnd = "<!--files ", "-->"
	// cursorMark is where the editor's cursor stands in the posted HTML. Tidying removes it.
	cursorMark = `<wbr id="cursor">`
)

// mailTemplate is a stored template.
type mailTemplate struct {
	Name, Subject string
	HTML          template.HTML
	Files         []draftFile
	Bare          bool // its files have been deleted

	message *draft // has the files, or is nil
}

// filesOf returns the name of a stored template's files, or "".
func filesOf(s storage.Snippet) service.TemplateFiles {
	rest, hasFiles := strings.CutPrefix(s.HTML, filesStart)
	if !hasFiles {
		return ""
	}

	name, _, _ := strings.Cut(rest, filesEnd)
	return service.TemplateFiles(name)
}

// openTemplate reads a template, which the caller must close.
func (m *backend) openTemplate(ctx context.Context, v *web.Visit, name string) (*mailTemplate, error) {
	s, err := m.store.Snippet(ctx, v.Account.ID, snippetTemplate, name)
	if err != nil || s.HTML == "" {
		return nil, cmp.Or(err, web.Refusal(storage.KindNotFound, "mail.template-gone", name))
	}

	t := &mailTemplate{Name: name, Subject: s.Subject, HTML: template.HTML(richtext.Tidy(s.HTML))}
	if filesOf(s) == "" {
		return t, nil
	}

	ref, err := m.user(v).FindTemplateFiles(ctx, filesOf(s))
	if err == nil {
		t.message, err = openDraft(ctx, m.user(v), ref)
	}
	if t.Bare = isNotFound(err); t.Bare {
		return t, nil
	} else if err != nil {
		return nil, err
	}
	t.Files = t.message.Files
	return t, nil
}

func (t *mailTemplate) close() {
	if t != nil && t.message != nil {
		t.message.close()
	}
}

// insertTemplate adds a template's text and files to a draft, and sets the subject if that is empty. Without
// the editor's cursor, the text follows what the author has written.
func (m *composer) insertTemplate(r *http.Request, v *web.Visit, d *postedDraft, name string) (err error) {
	if d.inserted, err = m.openTemplate(r.Context(), v, name); err != nil {
		return err
	}

	d.Subject = cmp.Or(d.Subject, d.inserted.Subject)
	d.Files = slices.Concat(d.Files, d.inserted.Files)
	if before, after, marked := strings.Cut(r.PostFormValue("html"), cursorMark); marked {
		return d.setHTML(before + string(d.inserted.HTML) + after)
	}
	return d.setHTML(richtext.AddToOwnWords(d.Editable(), string(d.inserted.HTML)))
}

// keepTemplate saves a stored draft as a template. It asks before it replaces one, unless replace is set.
func (m *composer) keepTemplate(w http.ResponseWriter, r *http.Request, v *web.Visit, d *postedDraft, replace bool) error {
	names, err := m.store.SnippetNames(r.Context(), v.Account.ID, snippetTemplate)
	if err != nil {
		return m.showUnsaved(w, r, v, d, err)
	}

	d.Template = cmp.Or(d.Template, d.Subject)
	if slices.Contains(names, d.Template) && !replace {
		d.Problem, d.Replaces = v.T("mail.template-exists", d.Template), true
		return m.showForm(w, r, v, &d.composeForm, http.StatusConflict)
	}
	if err := m.saveTemplate(r.Context(), v, d); err != nil {
		return m.showUnsaved(w, r, v, d, err)
	}
	return redirect(w, r, d.pathAfter("keep"))
}

// saveTemplate stores what the author of a saved draft has written and attached. It leaves out the signature,
// and all that comes from the message which the draft answers or forwards.
func (m *composer) saveTemplate(ctx context.Context, v *web.Visit, d *postedDraft) error {
	u := m.user(v)
	own, err := openDraft(ctx, u, d.stored)
	if err != nil {
		return err
	}
	defer own.close()

	text, response := d.Editable(), d.isResponse(v)
	if response {
		text, own.Subject = attributionIn(v).ReplaceAllString(text, "<blockquote></blockquote>"), ""
		if own.Files, err = m.withoutOriginals(ctx, v, d, own.Files); err != nil {
			return err
		}
	}

	s := storage.Snippet{Account: v.Account.ID, Kind: snippetTemplate, Name: d.Template, Subject: own.Subject,
		HTML: richtext.OwnWords(text, response)}
	if s.Name == "" || len(s.Name) > maxName || s.HTML == "" {
		return web.Refusal(storage.KindInvalid, "mail.problem-template")
	}
	return m.storeTemplate(ctx, v, s, &draft{From: own.From, Subject: s.Name, draftBody: draftBody{Files: own.Files}})
}

// storeTemplate stores a template's files as a message, and then its text. The former template stays whole until
// the new one is. A snippet without HTML removes the template.
func (m *backend) storeTemplate(ctx context.Context, v *web.Visit, s storage.Snippet, files *draft) error {
	u := m.user(v)
	former, err := m.store.Snippet(ctx, s.Account, s.Kind, s.Name)
	if err != nil {
		return err
	}

	if len(files.Files) > 0 {
		files.Text = richtext.Plain(s.HTML)
		name, err := u.SaveTemplateFiles(ctx, files.message())
		if err != nil {
			return err
		}
		s.HTML = filesStart + string(name) + filesEnd + s.HTML
	}

	switch err := m.store.SetSnippet(ctx, s); {
	case err == nil:
		return u.RemoveTemplateFiles(ctx, filesOf(former))
	case storage.KindOf(err) == storage.KindTooLarge:
		return cmp.Or(u.RemoveTemplateFiles(ctx, filesOf(s)), web.Refusal(storage.KindTooLarge, "mail.template-large"))
	default:
		return err // the text may have been stored, so its files stay
	}
}

// isResponse reports whether a draft answers or forwards a message. If that message has no Message-ID, only the
// text of a draft that was opened again shows it.
func (d *postedDraft) isResponse(v *web.Visit) bool {
	forwardLine, _, _ := strings.Cut(v.T("mail.forwarded-head", "", "", "", ""), "\n")
	return d.Source+d.InReplyTo+d.References != "" || strings.Contains(d.Text, forwardLine) ||
		attributionIn(v).MatchString(d.Editable())
}

// attributionIn matches the line above a quotation in the visitor's language, even if the quotation is gone.
func attributionIn(v *web.Visit) *regexp.Regexp {
	words := regexp.QuoteMeta(v.T("mail.wrote", "WHO", "WHEN"))
	return regexp.MustCompile(`<div[^>]*>` + strings.NewReplacer("WHO", `[^<]+`, "WHEN", `[^<]*\d{4}[^<]*`).Replace(words) + `</div>`)
}

// withoutOriginals drops the files that a draft has from the message which it answers or forwards.
func (m *composer) withoutOriginals(ctx context.Context, v *web.Visit, d *postedDraft, files []draftFile) ([]draftFile, error) {
	if len(files) == 0 {
		return nil, nil
	}

	ref, _ := parseSource(d.Source)
	isForward := d.InReplyTo == ""
	original, err := openForEditing(ctx, m.user(v), ref)
	if isNotFound(err) && !isForward {
		return files, nil
	} else if err != nil {
		return nil, err
	}
	defer original.Close()

	plan, theirs := planBody(original.Root), draftBody{}
	inside, err := readWrapped(original, plan)
	if err != nil {
		return nil, err
	}
	theirs.addFiles(original, plan)
	originals := inside.replace(theirs.Files)

	return slices.DeleteFunc(files, func(f draftFile) bool {
		isCopy := func(o draftFile) bool {
			return o.Name == f.Name && isForward || o.Size == f.Size && (o.Name == f.Name || strings.HasPrefix(string(f.Name), "part-"))
		}
		return string(f.Name) == messageFileName(original)+".eml" || slices.ContainsFunc(originals, isCopy)
	}), nil
}

// readTemplates lists the templates, and reads the one that the parameter "template" names.
func (m *settingsPages) readTemplates(r *http.Request, v *web.Visit, s *settings) (err error) {
	s.Templates, err = m.store.SnippetNames(r.Context(), v.Account.ID, snippetTemplate)
	if name := r.URL.Query().Get("template"); err == nil && slices.Contains(s.Templates, name) {
		s.Template, err = m.openTemplate(r.Context(), v, name)
		s.Template.close()
	}
	return err
}

func (m *settingsPages) removeTemplate(r *http.Request, v *web.Visit) error {
	name := r.PostFormValue("remove")
	q := web.Question{Text: name + ": " + v.T("mail.delete-confirm"), Button: "mail.remove", Back: r.URL.Path}
	if err := web.Ask(r, q); err != nil {
		return err
	}

	return m.storeTemplate(r.Context(), v, storage.Snippet{Account: v.Account.ID, Kind: snippetTemplate, Name: name}, &draft{})
}
