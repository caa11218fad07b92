"""Small SVG files in the manner of draw.io."""

WARNING = "The drawing looks different from the file."
WIDTH, HEIGHT = 600, 300
LONG = "Service that sends the monthly invoices to customers"
CLIPPED = (
    '<clipPath id="c"><circle cx="300" cy="150" r="80"/></clipPath>'
    '<rect x="50" y="50" width="500" height="200" fill="#f00" clip-path="url(#c)"/>'
)
LINES = "Billing role:<br/>may read the invoices of a customer<br/>may not delete anything"


def svg_of(content, style=""):
    """The frame gives the board's export the file's place and size."""
    frame = f'<rect x="1" y="1" width="{WIDTH - 2}" height="{HEIGHT - 2}" fill="none" stroke="#00f" stroke-width="2"/>'
    size = f'width="{WIDTH}" height="{HEIGHT}"'
    return f'<svg xmlns="http://www.w3.org/2000/svg" {size} style="{style}">{content}{frame}</svg>'


def label(words, *, left=200, width=1, across="center", down="center", wraps=False, style="", turn=0):
    """As draw.io writes it: a box of HTML without a height, and a shortened substitute."""
    align = {"flex-start": "left", "flex-end": "right"}.get(across, across)
    box = f"display: flex; align-items: unsafe {down}; justify-content: unsafe {across}; width: {width}px; height: 1px"
    text = "display: inline-block; font-size: 12px; font-family: Helvetica; line-height: 1.2; color: #f00"
    return f"""<g transform="rotate({turn} 200 150)"><switch><foreignObject width="100%" height="100%"
      style="overflow: visible"><div xmlns="http://www.w3.org/1999/xhtml"
      style="{box}; padding-top: 150px; margin-left: {left}px"><div style="font-size: 0; text-align: {align}">
      <div style="{text}; white-space: {"normal" if wraps else "nowrap"}; {style}">{words}</div></div></div>
      </foreignObject><text x="{left}" y="154" font-size="12px">Shor...</text></switch></g>"""
