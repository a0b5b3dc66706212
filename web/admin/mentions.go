package admin

import "net/url"

// maxMentions is how many places of each kind fit into the URL of the page after a removal.
const maxMentions = 20

// passMentions adds the places that named a removed address to the query of the next page. Domain
// administrators get none, because the places may be in other domains.
func (c *call) passMentions(query url.Values) {
	mentions, _ := c.Result["mentions"].(map[string]any)
	for _, kind := range []string{"passed", "lost", "cleared", "remaining"} {
		query.Del(kind)
		places, _ := mentions[kind].([]any)
		if len(places) > maxMentions {
			places = append(places[:maxMentions], "…")
		}
		for _, place := range places {
			if text, ok := place.(string); ok && c.scope.all {
				query.Add(kind, text)
			}
		}
	}
}

// Mentions returns the places of a kind that [call.passMentions] passed to this page.
func (v view) Mentions(kind string) []string { return v.req.URL.Query()[kind] }
