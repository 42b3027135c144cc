package local

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/clustervision/luna/plan"
)

// Login is the entry of a user in the shadow database.
type Login struct {
	Hash    string // "": the password is locked, empty or obsolete
	Locked  bool   // the user has a password, but it is locked
	Weak    bool   // the hash has the format of DES, which accounts refuse
	Expires string // see inventory.AccountSettings
	Aging   string // see inventory.AccountSettings; "": the password does not expire
	Expired bool   // the user may not log in at all
}

// Logins returns the logins of users, by name. Only root gets a result.
func Logins(ctx context.Context, names []string) (map[string]Login, error) {
	entries, err := getent(ctx, "shadow", 8, names)
	logins := map[string]Login{}
	for _, e := range entries {
		logins[e[0]] = loginOf(e[1], e[2:8])
	}
	return logins, err
}

// loginOf converts the password and the six fields of plan.Account.Dates.
func loginOf(password string, dates []string) (l Login) {
	const (
		desLength = 13
		never     = 99999   // days; the default of useradd
		lastDay   = 2932896 // 9999-12-31
	)
	if strings.HasPrefix(password, "$") {
		l.Hash = password
	}
	l.Locked = l.Hash == "" && strings.HasPrefix(strings.TrimLeft(password, "!"), "$")
	l.Weak = l.Hash == "" && len(password) >= desLength && !strings.ContainsAny(password, "!*")
	days := make([]int, len(dates))
	for i, field := range dates {
		n, err := strconv.Atoi(field)
		days[i] = min(n, lastDay)
		dates[i] = strconv.Itoa(days[i])
		if err != nil || n < 0 {
			dates[i] = ""
		}
	}
	if dates[0] == "0" || dates[0] != "" && dates[2] != "" && days[2] < never {
		l.Aging = strings.Join(dates[:5], ":")
	}
	l.Expired = plan.Account{Dates: strings.Join(dates, ":")}.HasEnded(time.Now())
	end := days[5]
	if l.Expired && (dates[5] == "" || end > plan.Day(time.Now())) { // sshd without PAM knows only this field
		end = days[0] + days[2] + days[4]
	}
	if l.Expired || dates[5] != "" {
		l.Expires = time.Unix(0, 0).UTC().AddDate(0, 0, end).Format(time.DateOnly)
	}
	return l
}
