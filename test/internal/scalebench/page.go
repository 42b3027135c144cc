package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/api"
)

// overviewRequests are the requests of the first view of the web page, which repeats each of them after pagePause.
var overviewRequests = []string{"v1/status", "v1/overview?by=group", "v1/why", "v1/log?check_undo=true&limit=5"}

const pagePause = 2 * time.Second

// watchPage sends the requests of a browser that shows the web page. Unlike the page, it makes no longer pause after a slow answer.
func (c *cluster) watchPage(ctx context.Context, duration time.Duration) error {
	var link api.WebLink
	if err := c.asked.JSON(ctx, &link, "web"); err != nil {
		return err
	}
	address, key, _ := strings.Cut(link.URL, "#key=")
	cookies, err := cookiejar.New(nil)
	if err != nil {
		return err
	}
	unverified := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // the head is in the lab
	browser := &http.Client{Jar: cookies, Transport: &http.Transport{DialContext: c.asked.Dial, TLSClientConfig: unverified, ForceAttemptHTTP2: true}}
	defer browser.CloseIdleConnections()
	if err := request(ctx, browser, http.MethodPost, address+"session", key); err != nil {
		return err
	}
	end := time.Now().Add(duration)
	var panels errgroup.Group
	for _, path := range overviewRequests {
		panels.Go(func() error {
			for ; time.Now().Before(end); time.Sleep(pagePause) {
				if err := request(ctx, browser, http.MethodGet, address+path, ""); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return panels.Wait()
}

func request(ctx context.Context, client *http.Client, method, url, key string) error {
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return err
	}
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("the head answers %s with %s: %s", url, resp.Status, answer)
	}
	return err
}
