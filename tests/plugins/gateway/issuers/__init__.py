"""What one account has issued goes only to that account, and a conversation continues at any other."""
