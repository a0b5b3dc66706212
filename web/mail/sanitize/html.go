package sanitize

import (
	"bytes"
	"encoding/base64"
	"image"
	_ "image/gif" // decoders for reading image sizes
	_ "image/jpeg"
	_ "image/png"
	"io"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/microcosm-cc/bluemonday"
	"golang.org/x/net/html"

	"trivet/internal/base/lazyregexp"
	"trivet/storage/message"
)

// Limits of one part, in bytes.
const (
	MaxHTML   = 8 << 20
	MaxInline = 8 << 20 // inline images
)

// Cleaner sanitises the HTML of messages. It removes everything that runs, loads, submits or
// overlays other content.
type Cleaner struct {
	mu    sync.Mutex
	pages map[pageKey]*Page
	order []pageKey
	size  int
}

// pageKey identifies a sanitised part in the cache.
type pageKey struct {
	message int64
	offset  int64
	images  bool
}

// Page is a sanitised HTML part.
type Page struct {
	html   []byte
	css    string  // the sanitised style sheets
	Remote int     // number of remote images
	Height int     // estimated, in pixels, on a desktop screen
	Native bool    // the HTML sets no colours
	Cut    bool    // the HTML was truncated at MaxHTML
	Shown  []int64 // BodyOffset of each inline image that is certainly visible

	sources string // where the policy lets remote images come from
}

// maxCleaned limits the cache of sanitised parts, in bytes. The frame is requested right after its
// page.
const maxCleaned = 32 << 20

// plainColour matches the colour values that attributes may have.
var plainColour = lazyregexp.New(`^(#[0-9a-fA-F]{3,8}|[a-zA-Z]{1,30}|rgba?\([0-9., %]{1,40}\))$`)

// safeStyle matches a style attribute as [stylist] writes it, with only known functions and image
// URLs.
var safeStyle = lazyregexp.New(`^(?:[^()<>\\@{}]|(?:rgba?|hsla?|calc|min|max|clamp|(?:linear|radial)-gradient|[\s,(+*/-])\(|\)|` +
	`url\('(?:data:image/(?:png|jpeg|gif|webp);base64,[A-Za-z0-9+/=]*|https?://[^'"()<>\\]*)'\))*$`)

// coloured matches HTML that sets colours, which hand-written mail usually does not.
var coloured = lazyregexp.New(`(?i)(?:color|background)[^<>]{0,20}[:=]`)

// hiding matches HTML that may hide an image.
var hiding = lazyregexp.New(
	`(?i)display\s*:\s*none|visibility|opacity|overflow\s*:|` +
		`(?:width|height)\s*[:=]["' ]*[01][^\d.]`)

// className matches the allowed values of class and id attributes.
var className = lazyregexp.New(`^[\w -]{1,300}$`)

// simpleWords matches values without functions such as url() or expression().
var simpleWords = lazyregexp.New(`^[a-zA-Z0-9#.,%' "-]{1,200}$`)

// dataPicture matches the part after the scheme of an image's data: URL.
var dataPicture = lazyregexp.New(`^image/(png|jpeg|gif|webp);base64,[A-Za-z0-9+/=\s]*$`)

// NewCleaner returns a Cleaner, which caches its most recent pages.
func NewCleaner() *Cleaner { return &Cleaner{pages: map[pageKey]*Page{}} }

// pagePolicy sanitises the HTML of messages.
var pagePolicy = sync.OnceValue(newPolicy)

func newPolicy() *bluemonday.Policy {
	p := bluemonday.NewPolicy()
	p.AllowElements("a", "abbr", "address", "article", "aside", "b", "bdi", "bdo", "big", "blockquote", "br", "caption", "center", "cite", "code", "col", "colgroup",
		"dd", "del", "dfn", "div", "dl", "dt", "em", "figcaption", "figure", "font", "footer", "h1", "h2", "h3", "h4", "h5", "h6", "header", "hr", "i", "img", "ins",
		"kbd", "li", "main", "mark", "nav", "ol", "p", "pre", "q", "rp", "rt", "ruby", "s", "samp", "section", "small", "span", "strike", "strong", "sub", "sup",
		"table", "tbody", "td", "tfoot", "th", "thead", "time", "tr", "tt", "u", "ul", "var", "wbr")
	p.AllowNoAttrs().OnElements("a", "font", "img", "span")
	p.AllowAttrs("dir").Matching(regexp.MustCompile(`(?i)^(rtl|ltr|auto)$`)).Globally()
	p.AllowAttrs("lang", "title", "align", "valign").Globally()
	p.AllowAttrs("bgcolor", "color").Matching(plainColour.Compiled()).Globally()
	p.AllowAttrs("width", "height", "border", "cellpadding", "cellspacing", "colspan", "rowspan", "size", "start", "span").Matching(regexp.MustCompile(`^[0-9]{1,5}(px|%)?$`)).Globally()
	p.AllowAttrs("face").Matching(simpleWords.Compiled()).OnElements("font")
	p.AllowAttrs("type").Matching(regexp.MustCompile(`(?i)^cite$`)).OnElements("blockquote")
	p.AllowAttrs("type", "reversed", "value").Matching(regexp.MustCompile(`^[\w-]{0,8}$`)).OnElements("ol", "li")
	p.AllowAttrs("alt", "src").OnElements("img")
	p.AllowAttrs("href").OnElements("a")
	p.AllowAttrs("target").Matching(regexp.MustCompile(`^_blank$`)).OnElements("a")
	p.AllowAttrs("rel").Matching(regexp.MustCompile(`^noopener noreferrer$`)).OnElements("a")
	p.AllowURLSchemes("http", "https")
	p.AllowRelativeURLs(true) // only our own, see link
	// Not AllowDataURIImages: that takes SVG too, which is a document.
	p.AllowURLSchemeWithCustomPolicy("data", func(u *url.URL) bool { return dataPicture.MatchString(u.Opaque) })
	p.AllowAttrs("class", "id").Matching(className.Compiled()).Globally()
	p.AllowAttrs("style").Matching(safeStyle.Compiled()).Globally()
	return p
}

// get returns a cached page, or nil.
func (c *Cleaner) get(k pageKey) *Page {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pages[k]
}

func (c *Cleaner) put(k pageKey, p *Page) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pages[k] != nil || len(p.html)+len(p.css) > maxCleaned/4 {
		return
	}
	c.pages[k], c.order, c.size = p, append(c.order, k), c.size+len(p.html)+len(p.css)
	for c.size > maxCleaned {
		oldest := c.pages[c.order[0]]
		c.size -= len(oldest.html) + len(oldest.css)
		delete(c.pages, c.order[0])
		c.order = slices.Delete(c.order, 0, 1)
	}
}

// Clean returns the sanitised form of an HTML part of the message with the given id. If images is
// true, remote images are kept.
func (c *Cleaner) Clean(
	id int64, root, part *message.Part, body io.ReaderAt, images bool,
) (*Page, error) {
	k := pageKey{id, part.BodyOffset, images}
	if p := c.get(k); p != nil {
		return p, nil
	}
	raw, err := io.ReadAll(io.LimitReader(message.DecodeText(part, io.NewSectionReader(body, part.BodyOffset, part.BodySize)), MaxHTML+1))
	if err != nil {
		return nil, err
	}
	r := rewriter{images: images, inline: inlinePictures(root), body: body, left: MaxInline}
	p := &Page{Cut: len(raw) > MaxHTML}
	rewritten := r.rewrite(raw[:min(len(raw), MaxHTML)])
	p.html, p.css, p.Remote, p.Height = pagePolicy().SanitizeReader(rewritten).Bytes(), r.sheets.String(), r.remote, r.height()
	p.Native = !coloured.Match(p.html) && !coloured.MatchString(p.css)
	if len(r.shown) > 0 && !hiding.Match(raw) {
		p.Shown = r.shown
	}
	c.put(k, p)
	return p, nil
}

// inlinePictures returns the images that a message's HTML may reference, by Content-ID.
func inlinePictures(root *message.Part) map[string]*message.Part {
	all := map[string]*message.Part{}
	root.Walk(func(p *message.Part) bool {
		if p.ID != "" && p.IsPicture() {
			all[strings.Trim(p.ID, "<> ")] = p
		}
		return true
	})
	return all
}

// rewriter rewrites the URLs and styles in HTML before the allowlist is applied.
type rewriter struct {
	images bool // keep remote images
	inline map[string]*message.Part
	body   io.ReaderAt
	left   int64         // remaining bytes for inline images
	last   *message.Part // the most recently embedded image

	sheets         strings.Builder // sanitised style sheets
	css            int             // bytes of style sheets read
	remote         int
	shown          []int64 // as in Page
	letters, lines int     // for estimating the height
	pixels         int     // total height of images
}

// hidden lists the elements whose content is not part of the message's text.
var hidden = []string{"script", "style", "title", "noscript", "noframes", "noembed", "iframe", "template", "svg", "math", "object", "head", "textarea", "select", "xmp", "plaintext"}

// closable lists the hidden elements for which "/>" is honoured. HTML ignores it for the others:
// <script/> is <script>.
var closable = []string{"svg", "math", "object"}

// rewrite returns the HTML with rewritten URLs and styles, and without hidden elements.
func (r *rewriter) rewrite(raw []byte) io.Reader {
	var out bytes.Buffer
	out.Grow(len(raw))
	z := html.NewTokenizer(bytes.NewReader(raw))
	skip, depth, media := "", 0, ""
	for {
		switch z.Next() {
		case html.ErrorToken:
			return &out
		case html.TextToken:
			switch skip {
			case "style":
				r.sheet(z.Raw(), media)
			case "":
				r.letters += len(bytes.TrimSpace(z.Raw()))
				// A literal "<" could form a tag with the text that follows a removed element.
				out.Write(bytes.ReplaceAll(z.Raw(), []byte("<"), []byte("&lt;")))
			}
		case html.StartTagToken, html.SelfClosingTagToken:
			t := z.Token()
			opens := t.Type == html.StartTagToken || !slices.Contains(closable, t.Data)
			switch {
			case skip == t.Data && opens:
				depth++
			case skip != "":
			case slices.Contains(hidden, t.Data) && t.Data != "head":
				r.countRemote(&t)
				if opens {
					skip, depth, media = t.Data, 1, attribute(&t, "media")
				}
			default:
				r.element(&t)
				out.WriteString(t.String())
				if t.Data == "span" && len(t.Attr) > 0 && t.Attr[0].Key == placeKey {
					out.WriteString(html.EscapeString(t.Attr[0].Val) + "</span>")
				}
			}
		case html.EndTagToken:
			name, _ := z.TagName()
			switch {
			case skip == "":
				out.WriteString("</" + string(name) + ">")
			case skip == string(name):
				if depth--; depth == 0 {
					skip = ""
				}
			}
		}
	}
}

// countRemote counts the remote resources that an element would fetch.
func (r *rewriter) countRemote(t *html.Token) {
	for _, a := range t.Attr {
		if (a.Key == "src" || a.Key == "data" || a.Key == "href") && isRemote(a.Val) {
			r.remote++
		}
	}
}

// element rewrites the attributes of one element.
func (r *rewriter) element(t *html.Token) {
	switch t.Data {
	case "br", "p", "div", "tr", "li", "h1", "h2", "h3", "hr", "blockquote":
		r.lines++
	case "img":
		if r.image(t) {
			r.style(t)
		}
		return
	case "a", "area":
		r.link(t)
	case "body":
		t.Data = "div"
	}
	t.Attr = slices.DeleteFunc(t.Attr, func(a html.Attribute) bool { return a.Key == "src" || a.Key == "srcset" })
	r.style(t)
}

// style sanitises an element's style and background attributes.
func (r *rewriter) style(t *html.Token) {
	css := stylist{r.address}
	style, picture := "", ""
	t.Attr = slices.DeleteFunc(t.Attr, func(a html.Attribute) bool {
		switch a.Key {
		case "style":
			if style == "" && len(a.Val) <= maxCSS {
				style = css.pageAttribute(cssTokens([]byte(a.Val)))
			}
		case "background":
			picture = r.address(a.Val)
		}
		return a.Key == "style" || a.Key == "background"
	})
	if picture != "" {
		style = strings.TrimPrefix(style+";background-image:url('"+picture+"')", ";")
	}
	if style != "" {
		t.Attr = append(t.Attr, html.Attribute{Key: "style", Val: style})
	}
}

// sheet sanitises and collects the content of a style element, restricted to its media attribute.
func (r *rewriter) sheet(text []byte, media string) {
	if r.css += len(text); r.css > maxCSS {
		return
	}
	if media != "" {
		text = slices.Concat([]byte("@media "+media+"{"), text, []byte("}"))
	}
	r.sheets.WriteString(stylist{r.address}.sheet(text))
}

// attribute returns the value of the first attribute with that name.
func attribute(t *html.Token, name string) string {
	for _, a := range t.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

// isRemote reports whether an address is on another host.
func isRemote(target string) bool {
	target = strings.ToLower(strings.TrimSpace(target))
	return strings.HasPrefix(target, "http://") || strings.HasPrefix(target, "https://") || strings.HasPrefix(target, "//")
}

// image keeps an inline image, or a remote one if those are allowed, and reports whether it did.
// Any other image is replaced by its alt text.
func (r *rewriter) image(t *html.Token) bool {
	src := ""
	t.Attr = slices.DeleteFunc(t.Attr, func(a html.Attribute) bool {
		if a.Key == "src" && src == "" {
			src = strings.TrimSpace(a.Val)
		}
		return a.Key == "src" || a.Key == "srcset"
	})
	if isRemote(src) && r.images {
		r.pixels += pictureHeight
	}
	before := r.left
	src = r.address(src)
	if r.left < before {
		r.shown = append(r.shown, r.last.BodyOffset)
	}
	if src != "" {
		t.Attr = append(t.Attr, html.Attribute{Key: "src", Val: src})
		return true
	}
	text := attribute(t, "alt")
	t.Type, t.Data, t.Attr = html.StartTagToken, "span", []html.Attribute{{Key: placeKey, Val: text}, {Key: "style", Val: "color: #777777"}}
	return false
}

// escapeAddress escapes the characters that would end a URL in CSS.
var escapeAddress = strings.NewReplacer("'", "%27", `"`, "%22", "(", "%28", ")", "%29", "<", "%3C", ">", "%3E", `\`, "%5C", " ", "%20", "\n", "", "\r", "", "\t", "")

// address returns the URL to use for an image: a data: URL for an inline image, or the remote URL
// if that is allowed. It returns "" if the image is not shown.
func (r *rewriter) address(target string) string {
	target = strings.TrimSpace(target)
	lower := strings.ToLower(target)
	switch {
	case strings.HasPrefix(lower, "cid:"):
		return r.picture(target[len("cid:"):])
	case strings.HasPrefix(lower, "data:"):
		if dataPicture.MatchString(target[len("data:"):]) {
			return strings.Join(strings.Fields(target), "")
		}
	case isRemote(target):
		r.remote++
		if !r.images {
			return ""
		}
		if strings.HasPrefix(target, "//") {
			target = "https:" + target
		}
		return escapeAddress.Replace(target)
	}
	return ""
}

// placeKey is the attribute that carries the alt text of a removed image. The allowlist strips it.
const placeKey = "data-place"

// picture returns an inline image as a data: URL, or "" if it is missing or would exceed MaxInline.
func (r *rewriter) picture(id string) string {
	if unescaped, err := url.PathUnescape(id); err == nil {
		id = unescaped
	}
	p := r.inline[strings.Trim(id, "<> ")]
	if p == nil || p.BodySize > r.left {
		return ""
	}
	decoded, err := message.DecodeBody(p, io.NewSectionReader(r.body, p.BodyOffset, p.BodySize))
	if err != nil {
		return ""
	}
	data, err := io.ReadAll(io.LimitReader(decoded, r.left))
	if err != nil {
		return ""
	}
	r.left, r.last = r.left-p.BodySize, p
	r.pixels += heightOf(data)
	kind := p.Subtype
	if kind == "jpg" {
		kind = "jpeg"
	}
	return "data:image/" + kind + ";base64," + base64.StdEncoding.EncodeToString(data)
}

// link makes web links open in a new window, points mailto: links to the compose page, and drops
// all other targets.
func (r *rewriter) link(t *html.Token) {
	href := ""
	t.Attr = slices.DeleteFunc(t.Attr, func(a html.Attribute) bool {
		if a.Key == "href" {
			href = strings.TrimSpace(a.Val)
		}
		return a.Key == "href" || a.Key == "target" || a.Key == "rel" || a.Key == "title"
	})
	switch u, err := url.Parse(href); {
	case err != nil:
		return
	case strings.EqualFold(u.Scheme, "mailto"):
		href = "/mail/compose?mailto=" + url.QueryEscape(u.Opaque+"?"+u.RawQuery)
	case (strings.EqualFold(u.Scheme, "http") || strings.EqualFold(u.Scheme, "https")) && u.Host != "":
		t.Attr = append(t.Attr, html.Attribute{Key: "title", Val: u.Host})
	default:
		return
	}
	t.Attr = append(t.Attr, html.Attribute{Key: "href", Val: href}, html.Attribute{Key: "target", Val: "_blank"}, html.Attribute{Key: "rel", Val: "noopener noreferrer"})
}

// height estimates the page's height in pixels, which a frame without an origin cannot report.
// Longer content scrolls within the frame.
func (r *rewriter) height() int {
	const line, perLine, edges, least, most = 25, 65, 96, 140, 2400
	return max(least, min(most, edges+line*(r.letters/perLine+r.lines)+r.pixels))
}

// pictureHeight is the assumed height of an image of unknown size, in pixels.
const pictureHeight = 200

// heightOf returns the height at which an image will be shown, in pixels.
func heightOf(data []byte) int {
	const widest, highest = 640, 1200
	c, _, err := image.DecodeConfig(bytes.NewReader(data))
	if err != nil || c.Width <= 0 || c.Height <= 0 {
		return pictureHeight
	}
	if c.Width > widest {
		return min(highest, c.Height*widest/c.Width)
	}
	return min(highest, c.Height)
}

// IsHidden reports whether the content of the named element is not part of a message's text.
func IsHidden(element string) bool { return slices.Contains(hidden, element) }
