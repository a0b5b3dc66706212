package route

// Preview says what would become of a message to an address, if it is not junk.
type Preview struct {
	Address string `json:"address"`
	From    string `json:"from"`
	Refusal string `json:"refusal"` // the SMTP reply if nobody takes the message

	Steps     []PreviewStep `json:"steps"`
	Mailboxes []string      `json:"mailboxes"` // the accounts that store it
	Remote    []string      `json:"remote"`    // the addresses elsewhere that it is sent to
	Readers   []string      `json:"readers"`   // who can read it there
	// Depends means that a rule, a script or a group's rule for senders may change these lists.
	Depends bool `json:"depends"`
}

// PreviewStep is one thing that happens at an address. The catalogues of the pages have the text
// "preview.step-KIND", which To or Detail completes.
type PreviewStep struct {
	Address string   `json:"address"`
	Kind    string   `json:"kind"`
	To      []string `json:"to"`
	Detail  string   `json:"detail,omitempty"`
	Depends bool     `json:"depends"` // on the message
}
