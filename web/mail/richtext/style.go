package richtext

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"

	"trivet/internal/base/lazyregexp"
)

// style holds the properties that may carry meaning, in lower case and without spaces.
type style map[string]string

// properties gives each such property the name under which a style has it.
var properties = map[string]string{
	"color": "color", "background": "background", "background-color": "background", "display": "display",
	"font-weight": "font-weight", "font-style": "font-style", "vertical-align": "vertical-align", "white-space": "white-space",
	"text-decoration": "text-decoration", "text-decoration-line": "text-decoration", "text-line-through": "text-line-through",
	"list-style": "list-style", "list-style-type": "list-style",
}

func parseStyle(declarations string) style {
	const longest = 100
	s := style{}
	for declaration := range strings.SplitSeq(strings.Join(strings.Fields(strings.ToLower(declarations)), ""), ";") {
		if name, value, _ := strings.Cut(declaration, ":"); properties[name] != "" && len(value) < longest {
			s[properties[name]] = strings.TrimSuffix(value, "!important")
		}
	}
	return s
}

var (
	classRule = lazyregexp.New(`^\s*(?:<!--)?\s*\w*\.([\w-]+)\s*\{([^{]*)$`)
	atRule    = lazyregexp.New(`@[^{}]*\{(?:[^{}]|\{[^{}]*\})*\}`)
)

// classesOf returns the rules for single classes, in which office programs put their formatting.
func classesOf(nodes []*html.Node) map[string]style {
	classes := map[string]style{}
	for _, n := range nodes {
		if n.DataAtom != atom.Style || n.FirstChild == nil {
			continue
		}

		for rule := range strings.SplitSeq(atRule.ReplaceAllString(n.FirstChild.Data, ""), "}") {
			if parts := classRule.FindStringSubmatch(rule); parts != nil {
				classes[parts[1]] = parseStyle(parts[2])
			}
		}
	}
	return classes
}

func styleOf(n *html.Node, classes map[string]style) style {
	s := style{"color": attribute(n, "color"), "background": attribute(n, "bgcolor")}
	for class := range strings.FieldsSeq(attribute(n, "class")) {
		maps.Copy(s, classes[class])
	}
	maps.Copy(s, parseStyle(attribute(n, "style")))
	return s
}

func (s style) bold() bool {
	weight, _ := strconv.Atoi(s["font-weight"]) // 0 for a word
	return weight >= 600 || strings.HasPrefix(s["font-weight"], "bold")
}

func (s style) shaded() bool { return colourOf(s["background"]) != "" }

// formatting returns the tags that express the style of n, which becomes the element name.
func (s style) formatting(n *html.Node, name string) (tags []string) {
	add := func(tag string, applies bool) {
		if applies && tag != name {
			tags = append(tags, tag)
		}
	}

	colour := colourOf(s["color"])
	add(`font color="`+colour+`"`, colour != "" && name != "a" && name != "mark")
	add("mark", s.shaded() && (n.DataAtom == atom.Span || n.DataAtom == atom.Font))
	add("b", s.bold() && !slices.Contains([]string{"th", "h1", "h2", "h3"}, name))
	add("i", s["font-style"] == "italic")
	add("u", strings.Contains(s["text-decoration"], "underline") && name != "a")
	add("s", strings.Contains(s["text-decoration"], "line-through") || s["text-line-through"] == "single")
	add("sup", s["vertical-align"] == "super")
	add("sub", s["vertical-align"] == "sub")
	return tags
}

// namedColours has the names that office programs write.
var namedColours = map[string]string{"red": "#ff0000", "green": "#008000", "blue": "#0000ff", "yellow": "#ffff00",
	"lime": "#00ff00", "aqua": "#00ffff", "fuchsia": "#ff00ff", "orange": "#ffa500", "purple": "#800080"}

// colourOf returns a colour in hexadecimal. It returns "" for black, white and grey, which would vanish on a
// light or a dark page.
func colourOf(text string) string {
	if text == "" {
		return ""
	}

	for _, form := range []string{"#%2x%2x%2x", "rgb(%d,%d,%d)"} {
		var r, g, b uint8
		if _, err := fmt.Sscanf(text, form, &r, &g, &b); err == nil && max(r, g, b)-min(r, g, b) > 32 {
			return fmt.Sprintf("#%02x%02x%02x", r, g, b)
		}
	}
	return namedColours[text]
}

var numberings = map[string]string{"lower-alpha": "a", "lower-latin": "a", "upper-alpha": "A", "upper-latin": "A",
	"lower-roman": "i", "upper-roman": "I"}

// numberingOf returns the type of an ordered list. Google Docs gives it to the items.
func numberingOf(list *html.Node, s style) string {
	ofItem := ""
	if list.FirstChild != nil {
		ofItem = styleOf(list.FirstChild, nil)["list-style"]
	}
	return cmp.Or(numberings[ofItem], numberings[s["list-style"]], attribute(list, "type"))
}
