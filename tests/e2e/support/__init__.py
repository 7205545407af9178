"""What the end-to-end tests share. Start with cell.py."""
