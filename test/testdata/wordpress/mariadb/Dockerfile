FROM wordpress-base:1
COPY start.sh /
CMD ["sh", "/start.sh"]
