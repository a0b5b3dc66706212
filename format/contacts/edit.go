package contacts

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"

	"trivet/format/contentline"
)

// The vCard versions that can be written. Every client reads 3.0.
const (
	Version3 = "3.0"
	Version4 = "4.0"
)

const (
	nameFields = 5 // components of N: family, given, middle, prefix, suffix
	// applePrefix is the prefix of the KIND and MEMBER properties in version 3.0.
	applePrefix = "X-ADDRESSBOOKSERVER-"
	uuidPrefix  = "urn:uuid:"
)

// New returns a card of version 3.0.
func New(uid, name string) *Card {
	c := &Card{Component: contentline.Component{Kind: "VCARD"}}
	c.Add("VERSION", Version3)
	c.SetText("UID", uid)
	c.SetName(name)
	return c
}

// SetName sets the display name and uses its last word as the family name.
func (c *Card) SetName(name string) {
	n := make([]string, nameFields)
	n[givenName] = name
	if strings.Contains(name, " ") {
		at := strings.LastIndexByte(name, ' ')
		n[givenName], n[familyName] = name[:at], name[at+1:]
	}
	c.Set("FN", contentline.Escape(name))
	c.Set("N", contentline.Escape(n...))
}

// Complete adds the properties that a version 2.1 card or a CSV row needs to be valid vCard 3.0.
func (c *Card) Complete() {
	if c.Text("VERSION") != Version4 {
		c.setVersion(Version3)
	}
	if c.Text("FN") == "" {
		c.Set("FN", contentline.Escape(cmp.Or(c.Name, c.Text("EMAIL"), c.Text("TEL"))))
	}
}

func (c *Card) setVersion(version string) {
	c.Remove("VERSION")
	c.Properties = slices.Insert(c.Properties, 0,
		&contentline.Property{Name: "VERSION", Value: version})
	if version == Version3 && c.Get("N") == nil {
		c.Add("N", contentline.Escape(make([]string, nameFields)...))
	}
}

// UID returns the identifier by which groups refer to the card.
func (c *Card) UID() string { return strings.TrimPrefix(c.Text("UID"), uuidPrefix) }

// IsGroup reports whether the card is a group of other cards.
func (c *Card) IsGroup() bool {
	return is(c.Text("KIND"), "group") || is(c.Text(applePrefix+"KIND"), "group")
}

// Members returns the UIDs of a group's cards.
func (c *Card) Members() (uids []string) {
	for _, p := range c.All("MEMBER", applePrefix+"MEMBER") {
		uids = append(uids, strings.TrimPrefix(p.Text(), uuidPrefix))
	}
	return uids
}

// SetMembers makes the card a group with the given members.
func (c *Card) SetMembers(uids []string) {
	prefix := applePrefix
	if c.Text("VERSION") == Version4 {
		prefix = ""
	}
	c.Remove("MEMBER", applePrefix+"MEMBER")
	c.Set(prefix+"KIND", "group")
	for _, uid := range uids {
		if !strings.Contains(uid, ":") {
			uid = uuidPrefix + uid
		}
		c.Add(prefix+"MEMBER", uid)
	}
}

// Photo returns the card's inline photo, if any. The media type is the card's unverified claim.
func (c *Card) Photo() (mediaType string, data []byte) {
	mediaType, encoded := inlineImage(c.Get("PHOTO"))
	data, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
	if err != nil || len(data) == 0 {
		return "", nil
	}
	return mediaType, data
}

// SetPhoto replaces the picture.
func (c *Card) SetPhoto(mediaType string, data []byte) {
	encoded := base64.StdEncoding.EncodeToString(data)
	writeImage(c.Set("PHOTO", ""), c.Text("VERSION"), mediaType, encoded)
}

func inlineImage(p *contentline.Property) (mediaType, encoded string) {
	if isBase64(p) {
		subtype := strings.TrimPrefix(strings.ToLower(p.Param("TYPE")), "image/")
		return "image/" + cmp.Or(subtype, "jpeg"), p.Value
	}
	if uri, inline := strings.CutPrefix(p.Text(), "data:"); inline {
		mediaType, encoded, _ = strings.Cut(uri, ";base64,")
	}
	return mediaType, encoded
}

func writeImage(p *contentline.Property, version, mediaType, encoded string) {
	p.SetParam("VALUE").SetParam("MEDIATYPE")
	if version == Version4 {
		p.SetParam("ENCODING").SetParam("TYPE").Value = "data:" + mediaType + ";base64," + encoded
		return
	}
	subtype := strings.ToUpper(strings.TrimPrefix(mediaType, "image/"))
	p.SetParam("ENCODING", "b").SetParam("TYPE", subtype).Value = encoded
}
