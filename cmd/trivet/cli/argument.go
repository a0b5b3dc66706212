package cli

import (
	"trivet/node/config"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/directory"
)

// AddressArgument validates an address argument and returns its canonical form.
func AddressArgument(address string) (string, error) {
	local, domain, err := storage.CanonicalAddress(address)
	if err != nil {
		return "", config.Usagef("%w", err)
	}
	return local + "@" + domain, nil
}

// NewAddressArgument validates an address that is about to be created and returns the form in which
// it is stored.
func NewAddressArgument(address string) (string, error) {
	written, err := storage.WrittenAddress(address)
	if err != nil {
		return "", config.Usagef("%w", err)
	}
	return written, nil
}

// RecipientArgument validates the address of a local or remote recipient.
func RecipientArgument(address string) (string, error) {
	written, err := directory.WrittenRecipient(address)
	if err != nil {
		return "", config.Usagef("%w", err)
	}
	return written, nil
}

// DomainArgument validates a domain argument and returns its canonical form as a request.
func DomainArgument(name string) (control.Named, error) {
	canonical, err := storage.CanonicalDomain(name)
	if err != nil {
		return control.Named{}, config.Usagef("%w", err)
	}
	return control.Named{Name: canonical}, nil
}
