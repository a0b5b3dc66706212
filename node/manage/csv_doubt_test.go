package manage

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"trivet/node/nodetest"
)

func TestAccountListIsRightOrRefused(t *testing.T) {
	const hash = "$1$02cvhF7.$BJMPa8TgYFh.ePtgfetqu."
	d := &Directory{Replica: nodetest.Replica(t)}
	nodetest.AddDomain(t, d.Replica, "firm.test")

	for _, c := range []struct{ file, option, want, refusal string }{
		{file: "User principal name,Block credential\njan@firm.test,True", want: "[disabled=true]"},
		{file: "email,Proxy addresses\nida@firm.test,SMTP:ida@firm.test+smtp:invoices@firm.test+smtp:ida@firm.onmicrosoft.com",
			want: "[alias=invoices@firm.test]"},
		{file: "username,password,active\nquin@firm.test," + hash + ",0", want: "[disabled=true password_hash]"},
		{file: "address,password_hash\npia@firm.test,{MD5-CRYPT}" + hash, want: "[password_hash]"},
		{file: "pia@firm.test:" + hash, want: "[password_hash]"},
		{file: "address,password\npia@firm.test,****", want: "[]"},
		{file: "address,password\npia@firm.test,$6$cut", refusal: "line 2: password: "},
		{file: "address,password\npia@firm.test," + hash, option: `"hashes":false`, refusal: "looks like a hash"},
		{file: "address,quota\npia@firm.test,500", refusal: "line 2: quota: hardly any mail"},
		{file: "address,quota\npia@firm.test,500B", want: "[quota_bytes=500]"},
		{file: "pia@firm.test:" + hash + "::::::allow_nets=192.0.2.0/24", refusal: `line 1: the field "allow_nets"`},
		{file: "pia@firm.test:" + hash + "::::::allow_nets=192.0.2.0/24", option: `"partial":true`, want: "[password_hash]"},
		{file: "address,aliases\npia@firm.test,pia@other.test", refusal: "--partial"},
		{file: "address,aliases\npia@firm.test,pia@other.test", option: `"partial":true`, want: "[]"},
		{file: "address,aliases\npia@firm.test,bob@firm.test\nbob@firm.test,", refusal: "line 2: bob@firm.test is in use"},
		{file: "address,aliases\npia@firm.test,nonsense", refusal: "no valid address"},
	} {
		in := strictImport{ImportRequest: ImportRequest{CSV: []byte(c.file), BulkOptions: BulkOptions{DryRun: true}}}
		if err := json.Unmarshal([]byte("{"+c.option+"}"), &in); err != nil {
			t.Fatal(err)
		}

		got, err := d.importAccounts(t.Context(), in)
		if c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)) ||
			c.refusal == "" && (err != nil || fmt.Sprint(got.Changes[0].Fields) != c.want) {
			t.Errorf("%q with {%s}: got %+v, %v; want %s%s", c.file, c.option, got.Changes, err, c.want, c.refusal)
		}
	}
}
