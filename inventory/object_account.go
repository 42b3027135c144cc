package inventory

import (
	"cmp"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/authkeys"
)

// Account is a user, a group of users, or both with one name. Every node merges the accounts by name into those of its
// osimage.
type Account struct {
	ID   ID     `json:"id"`
	Name string `json:"name"`
	AccountSettings
}

// AccountSettings are the settings of an account. A field without a value keeps the value of the osimage.
type AccountSettings struct {
	UID      *int     `json:"uid" minimum:"0" maximum:"2147483647" doc:"ID of the user; unset for a group, or for a user of the osimage"`
	GID      *int     `json:"gid" minimum:"0" maximum:"2147483647" doc:"ID of the group with this name; by default the uid of a new user without another primary group"`
	Group    *string  `json:"group" doc:"name of the primary group of the user; the name of the account by default"`
	Members  []string `json:"members" doc:"users in the group"`
	FullName *string  `json:"fullname" maxLength:"255" doc:"full name of the user"`
	Home     *string  `json:"home" text:"path" maxLength:"1024" doc:"home directory; /home/NAME by default"`
	Shell    *string  `json:"shell" text:"path" maxLength:"1024" doc:"login shell; /bin/bash by default"`
	Password string   `json:"password" maxLength:"512" secret:"true" doc:"hash of the password, as in /etc/shadow; no login with a password by default"`
	SSHKeys  *string  `json:"ssh_keys" text:"long" keysSince:"9" maxLength:"65536" doc:"public keys that may log in, as lines of authorized_keys"`
	Comment  *string  `json:"comment" text:"long" doc:"comment"`

	Expires *string `json:"expires" since:"9" doc:"first day without a login, such as 2030-01-31; never by default"`
	Aging   *string `json:"aging" since:"9" doc:"aging of the password, as the fields LAST:MIN:MAX:WARN:INACTIVE of /etc/shadow; none by default"`
}

// maxAccounts limits the number of accounts, because the plan of each node contains all accounts.
const maxAccounts = 10_000

// accountName matches the names and the numbers of users and groups. 32 bytes is the limit of utmp.
const accountName = `[A-Za-z0-9_][A-Za-z0-9_.@-]{0,30}[A-Za-z0-9_.$-]?`

var (
	accountRE = regexp.MustCompile(`^` + accountName + `$`)
	agingRE   = regexp.MustCompile(`^\d{0,7}(:\d{0,7}){4}$`)
	// hashRE matches the hashes of crypt(5) with a prefix, and locked passwords. So a plain password is refused.
	hashRE = regexp.MustCompile(`^[!*]*(\$[0-9a-z]+\$[!-9;-~]+)?$`)
)

// Account returns the account with the given name.
func (inv *Inventory) Account(name string) (*Account, bool) {
	return get[Account](inv, tAccount, "name", nameKey(name))
}

// Accounts returns all accounts, sorted by name.
func (inv *Inventory) Accounts() iter.Seq[*Account] { return each[Account](inv, tAccount, "name") }

// Keys returns the lines of SSHKeys, without empty lines and comments.
func (a AccountSettings) Keys() (keys []string) {
	if a.SSHKeys == nil {
		return nil
	}
	for line := range strings.Lines(*a.SSHKeys) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			keys = append(keys, line)
		}
	}
	return keys
}

// changedKeys returns the value of SSHKeys with keys added or removed.
func changedKeys(text, keys *string, remove bool) *string {
	if keys == nil {
		return text
	}
	if text == nil {
		text = new("")
	}
	if remove {
		return new(authkeys.Without(*text, *keys))
	}
	return new(authkeys.With(*text, *keys))
}

// checkAccountName returns an error if no user and no group can have the name. account is the object for the error.
func checkAccountName(account, name string) error {
	if !accountRE.MatchString(name) || strings.Trim(name, "0123456789") == "" {
		return invalid(tAccount, account, "'%s' cannot name a user or a group: use at most 32 letters, digits, '.', '_', '@' and '-', not only digits, and begin with a letter, a digit or '_'", shorten(name))
	}
	return nil
}

// check checks each field alone. No error contains a password or a key.
func (a AccountSettings) check(name string, p Patch[AccountSettings]) error {
	names := slices.Concat(p.words("members"), a.Members)
	if a.Group != nil && *a.Group != "" {
		names = append(names, *a.Group)
	}
	for _, other := range names {
		if err := checkAccountName(name, other); err != nil {
			return err
		}
	}
	for _, text := range []*string{a.FullName, a.Home, a.Shell} {
		if text != nil && strings.Contains(*text, ":") {
			return invalid(tAccount, name, "account '%s': '%s' has a colon, which separates the fields of /etc/passwd", name, shorten(*text))
		}
	}
	if !hashRE.MatchString(a.Password) && !strings.HasPrefix(a.Password, Masked) {
		return invalid(tAccount, name, "the password of account '%s' must be a hash as in /etc/shadow: `openssl passwd -6` makes one", name)
	}
	if err := a.checkDates(name); err != nil {
		return err
	}
	edited := AccountSettings{SSHKeys: new(strings.Join(p.words("ssh_keys"), "\n"))}
	for i, key := range slices.Concat(edited.Keys(), a.Keys()) {
		if _, _, _, _, err := ssh.ParseAuthorizedKey([]byte(key)); err != nil || hasBreak(strings.ReplaceAll(key, "\t", " ")) {
			return invalid(tAccount, name, "key %d in the ssh_keys of account '%s' is not a public key: use a file such as id_ed25519.pub, with one key in each line", i+1, name)
		}
	}
	return checkCount(tAccount, name, "members", len(a.Members), maxAccounts)
}

func (a AccountSettings) checkDates(name string) error {
	expires := *cmp.Or(a.Expires, new(""))
	aging := *cmp.Or(a.Aging, new(""))
	day, err := time.Parse(time.DateOnly, expires)
	switch {
	case expires+aging != "" && name == "root":
		return invalid(tAccount, name, "account 'root' cannot expire, because a sync could then no longer log in: leave out expires and aging")
	case expires != "" && (err != nil || day.Unix() < 0):
		return invalid(tAccount, name, "account '%s' cannot expire on '%s': write a day from 1970 on, such as 2030-01-31", name, shorten(expires))
	case aging != "" && !agingRE.MatchString(aging):
		return invalid(tAccount, name, "'%s' cannot be the aging of account '%s': write LAST:MIN:MAX:WARN:INACTIVE in days as in /etc/shadow, such as 21000:0:90:7:30", shorten(aging), name)
	}
	return nil
}

// ShadowDates returns Aging and Expires as the fields 3 to 8 of /etc/shadow, or "" if nothing expires.
func (a *Account) ShadowDates() string {
	if a.Aging == nil && a.Expires == nil || a.Name == "root" { // a renamed account can have the fields
		return ""
	}
	dates := *cmp.Or(a.Aging, new("::::")) + ":"
	if a.Expires != nil {
		day, _ := time.Parse(time.DateOnly, *a.Expires) // a stored day is valid
		dates += strconv.Itoa(max(plan.Day(day), 1))    // some programs read 0 as never
	}
	return dates
}
