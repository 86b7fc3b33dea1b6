FROM wordpress-base:1
COPY site.conf /etc/apache2/sites-available/000-default.conf
ARG VERSION
RUN echo "$VERSION" >/usr/share/wordpress/version.txt
CMD chown www-data /var/lib/wordpress/wp-content/uploads && . /etc/apache2/envvars && mkdir -p "$APACHE_RUN_DIR" \
  && exec apache2 -DFOREGROUND
