// Package part declares the record of imports.
package part

import "trivet/internal/feature"

// Feature declares the record. Imports and fetching use it; it has no commands of its own.
func Feature() feature.Part {
	return feature.Part{
		Name: "imported",
		Data: accountData,
		None: feature.Operations | feature.Pages | feature.Findings | feature.Jobs,
	}
}

var accountData = feature.Declare(feature.Records("imported_item imported_count"))
