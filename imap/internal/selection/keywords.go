package selection

import (
	"maps"
	"slices"
	"strings"
)

// settableFlags are the system flags, all of which are kept.
const settableFlags = `\Answered \Flagged \Deleted \Seen \Draft`

// commonKeywords returns the keywords announced for every mailbox (RFC 9051 section 2.3.2).
func commonKeywords() map[string]bool {
	return map[string]bool{"$Forwarded": true, "$Junk": true, "$NotJunk": true, "$Phishing": true, "$MDNSent": true}
}

// flagsAnnouncement writes the FLAGS response (RFC 9051 section 7.3.5).
func (s *Selection) flagsAnnouncement() {
	s.W.Raw("* FLAGS (" + settableFlags)
	for _, k := range slices.Sorted(maps.Keys(s.View.keywords)) {
		s.W.SP()
		s.W.Raw(k)
	}
	s.W.Raw(")\r\n")
}

// KeywordsKnown announces keywords that no FLAGS response has named yet, ahead of the FETCH response
// that shows them.
func (s *Selection) KeywordsKnown(keywords string) {
	v := s.View
	if keywords == v.lastKeywords {
		return
	}
	v.lastKeywords = keywords
	announce := false
	for k := range strings.FieldsSeq(keywords) {
		if !v.keywords[k] && len(v.keywords) < maxKeywordsAnnounced {
			v.keywords[k] = true
			announce = true
		}
	}
	if announce {
		s.flagsAnnouncement()
	}
}

// maxKeywordsAnnounced limits the keywords that a session stores and repeats in FLAGS.
const maxKeywordsAnnounced = 200
