package client

import "context"

// OpenSession does for an existing client what Dial does for a new one.
func OpenSession(ctx context.Context, c *Client) error {
	_, err := c.live(ctx)
	return err
}
