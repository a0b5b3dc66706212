package cli

import (
	"trivet/node/config"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/directory"
)

// AddressArgument checks an address before anybody is asked.
func AddressArgument(address string) (string, error) {
	local, domain, err := storage.CanonicalAddress(address)
	if err != nil {
		return "", config.Usagef("%w", err)
	}
	return local + "@" + domain, nil
}

// NewAddressArgument is addressArgument for one that is to be kept.
func NewAddressArgument(address string) (string, error) {
	written, err := storage.WrittenAddress(address)
	if err != nil {
		return "", config.Usagef("%w", err)
	}
	return written, nil
}

// RecipientArgument checks an address that mail is to go to, here or elsewhere.
func RecipientArgument(address string) (string, error) {
	written, err := directory.WrittenRecipient(address)
	if err != nil {
		return "", config.Usagef("%w", err)
	}
	return written, nil
}

// DomainArgument checks a domain before anybody is asked.
func DomainArgument(name string) (control.Named, error) {
	canonical, err := storage.CanonicalDomain(name)
	if err != nil {
		return control.Named{}, config.Usagef("%w", err)
	}
	return control.Named{Name: canonical}, nil
}
