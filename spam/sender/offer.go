package sender

// Offer is a blocklist suggested during setup. It is not queried until the operator accepts it.
type Offer struct {
	List
	Name  string
	Terms string // URL
	// Restricted means that the list is free only for small, non-commercial use through the
	// operator's own resolver.
	Restricted bool
}

// Offers returns the blocklists that the setup wizard suggests. Listings that also hit honest
// senders (end-user networks, abused sites, a single spam trap hit) score too low to reach Junk
// alone.
func Offers() []Offer {
	const spamhaus = "https://www.spamhaus.org/faq/section/DNSBL%20Usage"
	return []Offer{
		{Name: "Spamhaus ZEN", Terms: spamhaus, Restricted: true, List: List{
			Zone: "zen.spamhaus.org", Kind: ListAddresses, Points: 3,
			Codes: map[string]float64{"127.0.0.10/31": 1.5},
		}},
		{Name: "Spamhaus DBL", Terms: spamhaus, Restricted: true, List: List{
			Zone: "dbl.spamhaus.org", Kind: ListDomains, Points: 3,
			Codes: map[string]float64{"127.0.1.96/27": 1},
		}},
		{Name: "PSBL", Terms: "https://psbl.surriel.com/howto/", List: List{
			Zone: "psbl.surriel.com", Kind: ListAddresses, Points: 1,
		}},
	}
}
